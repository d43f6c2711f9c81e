//! TLS 1.2 and 1.3 for the protocols that ringraft shares with its rivals.
//!
//! The certificates of a rival are ordinary ones: for a host's name, from any authority. Those of ringraft are checked as
//! by its own client (`ringraft_net::tls`).

use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, PoisonError, RwLock};

use ringraft_net::tls::{Session, read_authorities_of, read_chain, read_key};
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{WebPkiServerVerifier, verify_server_name};
use rustls::crypto::{CryptoProvider, aws_lc_rs};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{
    AlertDescription, CertificateError, ClientConfig, ClientConnection, DigitallySignedStruct, Error, InconsistentKeys,
    RootCertStore, SignatureScheme,
};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

/// What the user says about the certificates.
#[derive(Clone, Debug, Default)]
pub struct TlsOptions {
    /// Without them, the authorities of this machine are trusted.
    pub authorities: Option<PathBuf>,
    /// The client's certificate.
    pub certificate: Option<PathBuf>,
    /// Without it, the key is in the file of the certificate.
    pub key: Option<PathBuf>,
    /// Whether any certificate of the server is accepted.
    pub is_insecure: bool,
}

/// The loaded certificates; clones share them.
#[derive(Clone)]
pub struct TlsClient {
    config: Arc<ClientConfig>,
    /// The name that every server has, whatever its address. Only ringraft has one.
    common_name: Option<ServerName<'static>>,
    cluster_names: ClusterNames,
}

/// The names of a Redis cluster's nodes. A certificate for one of them is valid for every node.
type ClusterNames = Arc<RwLock<Vec<ServerName<'static>>>>;

/// The most names that are taken from a cluster. Redis advises against more nodes.
const CLUSTER_NAMES_MAX: usize = 1_000;

impl TlsClient {
    /// For the nodes of ringraft, which all have the `name` of their cluster.
    pub(super) fn of_ringraft(config: Arc<ClientConfig>, name: ServerName<'static>) -> Self {
        Self { config, common_name: Some(name), cluster_names: ClusterNames::default() }
    }

    /// The same client, which announces this application protocol in its handshakes (ALPN).
    pub(super) fn announcing(&self, protocol: &[u8]) -> Self {
        let mut config = ClientConfig::clone(&self.config);
        config.alpn_protocols = vec![protocol.to_vec()];
        Self { config: Arc::new(config), ..self.clone() }
    }

    /// Accepts certificates for a host that the user has named, or that a verified node has announced.
    pub(super) fn add_cluster_name(&self, host: &str) {
        let mut names = self.cluster_names.write().unwrap_or_else(PoisonError::into_inner);
        if let Ok(name) = server_name(host)
            && names.len() < CLUSTER_NAMES_MAX
            && !names.contains(&name)
        {
            names.push(name);
        }
    }

    fn name_of(&self, host: &str) -> io::Result<ServerName<'static>> {
        self.common_name.clone().map_or_else(|| server_name(host), Ok)
    }

    /// Reads the files. A certificate for `cluster_host` is valid for every server: the user names one node of a Redis
    /// cluster, and that names the others by addresses which their certificates often lack.
    pub fn load(options: &TlsOptions, cluster_host: Option<&str>) -> Result<Self, String> {
        let provider = Arc::new(aws_lc_rs::default_provider());
        let cluster_names = ClusterNames::default();

        let verifier: Arc<dyn ServerCertVerifier> = if options.is_insecure {
            Arc::new(AnyServer(provider.signature_verification_algorithms.supported_schemes()))
        } else {
            let authorities = authorities(options.authorities.as_deref())?;
            let usual = WebPkiServerVerifier::builder_with_provider(authorities, Arc::clone(&provider)).build();
            Arc::new(NodeOrCluster {
                usual: usual.map_err(|error| error.to_string())?,
                named_authorities: options.authorities.iter().flat_map(|file| read_chain(file)).flatten().collect(),
                cluster_names: Arc::clone(&cluster_names),
            })
        };

        let builder = ClientConfig::builder_with_provider(Arc::clone(&provider)).with_safe_default_protocol_versions();
        let builder =
            builder.map_err(|error| error.to_string())?.dangerous().with_custom_certificate_verifier(verifier);
        let config = match (&options.certificate, &options.key) {
            (None, None) => builder.with_no_client_auth(),
            (None, Some(key)) => return Err(format!("{}: a key needs its certificate", key.display())),
            (Some(certificate), key) => {
                let own = own_certificate(certificate, key.as_ref().unwrap_or(certificate), &provider)?;
                builder.with_client_cert_resolver(Arc::new(SingleCertAndKey::from(own)))
            }
        };

        let client = Self { config: Arc::new(config), common_name: None, cluster_names };
        if let Some(host) = cluster_host {
            client.add_cluster_name(host);
        }
        Ok(client)
    }

    /// The state of a new connection to `host`, for a socket that the caller drives.
    pub(super) fn session(&self, host: &str) -> io::Result<Session> {
        let connection =
            ClientConnection::new(Arc::clone(&self.config), self.name_of(host)?).map_err(io::Error::other)?;
        Ok(Session::with_other_system(connection))
    }

    /// Does the handshake of a connection to `host` that will carry HTTP/2.
    pub(super) async fn connect_http2(&self, host: &str, stream: TcpStream) -> io::Result<TlsStream<TcpStream>> {
        TlsConnector::from(self.announcing(b"h2").config).connect(self.name_of(host)?, stream).await
    }
}

fn server_name(host: &str) -> io::Result<ServerName<'static>> {
    let name = ServerName::try_from(host.trim_matches(['[', ']']).to_owned());
    name.map_err(|_| io::Error::other(format!("invalid host `{host}`: expected a DNS name or an IP address")))
}

fn authorities(file: Option<&Path>) -> Result<Arc<RootCertStore>, String> {
    if let Some(file) = file {
        return read_authorities_of(file).map_err(|error| error.to_string());
    }

    let mut of_machine = RootCertStore::empty();
    of_machine.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
    if of_machine.is_empty() {
        return Err("this machine trusts no authority: name the certificate of the server's authority".to_owned());
    }
    Ok(Arc::new(of_machine))
}

fn own_certificate(certificate: &Path, key: &Path, provider: &CryptoProvider) -> Result<CertifiedKey, String> {
    let chain = read_chain(certificate).map_err(|error| error.to_string())?;
    let secret = read_key(key).map_err(|error| error.to_string())?;
    let signer = provider.key_provider.load_private_key(secret);
    let own = CertifiedKey::new(chain, signer.map_err(|error| format!("{}: {error}", key.display()))?);

    // Any other error means that rustls cannot read the certificate, as with X.509 version 1. The server may.
    if own.keys_match() == Err(Error::InconsistentKeys(InconsistentKeys::KeyMismatch)) {
        return Err(format!("{} is not the key of the certificate {}", key.display(), certificate.display()));
    }
    Ok(own)
}

/// Explains an error of TLS by the flags that begin with `--{flag}`. `None` for any other error.
pub(super) fn explained(error: &io::Error, flag: &str) -> Option<String> {
    use AlertDescription::{
        BadCertificate, CertificateExpired, CertificateRequired, CertificateUnknown, DecryptError, HandshakeFailure,
        UnknownCA, UnsupportedCertificate,
    };

    let error = error.get_ref()?.downcast_ref::<Error>()?;
    Some(match error {
        Error::InvalidCertificate(CertificateError::UnknownIssuer | CertificateError::BadSignature) => {
            format!("the server's certificate is from an unknown authority: give that authority with --{flag}-cacert")
        }
        _ if is_of_authority(error) => {
            format!("the server's certificate is its own authority: give that certificate with --{flag}-cacert")
        }
        Error::InvalidCertificate(problem) => {
            format!("the server's certificate is not valid: {problem}; --{flag}-insecure skips this check")
        }
        Error::AlertReceived(
            alert @ (BadCertificate
            | CertificateExpired
            | CertificateRequired
            | CertificateUnknown
            | DecryptError
            | HandshakeFailure
            | UnknownCA
            | UnsupportedCertificate),
        ) => format!(
            "the server refuses the connection ({alert:?}): give a client certificate that it trusts with --{flag}-cert \
             and --{flag}-key"
        ),
        Error::InvalidMessage(_) => "the server does not use TLS at this port".to_owned(),
        _ => format!("TLS failed: {error}"),
    })
}

/// The usual check of a server's certificate, for its own name or for that of its cluster.
#[derive(Debug)]
struct NodeOrCluster {
    usual: Arc<WebPkiServerVerifier>,
    /// The certificates in the file that the user has named.
    named_authorities: Vec<CertificateDer<'static>>,
    cluster_names: ClusterNames,
}

/// Whether a certificate is refused because it is an authority's. webpki finds that only after it has checked the dates.
fn is_of_authority(error: &Error) -> bool {
    let Error::InvalidCertificate(CertificateError::Other(other)) = error else { return false };
    other.0.downcast_ref() == Some(&webpki::Error::CaUsedAsEndEntity)
}

impl ServerCertVerifier for NodeOrCluster {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        node_name: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let verify =
            |name: &ServerName<'_>| match self.usual.verify_server_cert(certificate, intermediates, name, ocsp, now) {
                // `openssl req -x509` makes a certificate that is its own authority. OpenSSL accepts that if it is the very one
                // that the user trusts, and so do the rivals' clients.
                Err(error)
                    if is_of_authority(&error) && self.named_authorities.iter().any(|named| named == certificate) =>
                {
                    verify_server_name(&ParsedCertificate::try_from(certificate)?, name)?;
                    Ok(ServerCertVerified::assertion())
                }
                result => result,
            };

        verify(node_name).or_else(|error| {
            let cluster_names = self.cluster_names.read().unwrap_or_else(PoisonError::into_inner);
            cluster_names.iter().find_map(|name| verify(name).ok()).ok_or(error)
        })
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.usual.verify_tls12_signature(message, certificate, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.usual.verify_tls13_signature(message, certificate, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.usual.supported_verify_schemes()
    }
}

/// Accepts every server. It checks no signature either: one by an unknown key proves nothing, and rustls cannot read
/// the key of every certificate that OpenSSL makes.
#[derive(Debug)]
struct AnyServer(Vec<SignatureScheme>);

impl ServerCertVerifier for AnyServer {
    fn verify_server_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn verify_tls13_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.clone()
    }
}
