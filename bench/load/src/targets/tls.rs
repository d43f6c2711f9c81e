//! TLS 1.2 and 1.3 to a rival, whose certificates are ordinary ones: for a host's name, from any authority.
//!
//! ringraft's own TLS (`ringraft_net::tls`) does not fit, since it knows only the names and authorities of a cluster.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use ringraft_net::tls::{Session, read_authorities_of, read_chain, read_key};
use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{CryptoProvider, aws_lc_rs};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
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
pub struct TlsClient(Arc<ClientConfig>);

impl TlsClient {
    /// Reads the files. A certificate for `cluster_host` is valid for every server: the user names one node of a Redis
    /// cluster, and that names the others by addresses which their certificates often lack.
    pub fn load(options: &TlsOptions, cluster_host: Option<&str>) -> Result<Self, String> {
        let provider = Arc::new(aws_lc_rs::default_provider());

        let verifier: Arc<dyn ServerCertVerifier> = if options.is_insecure {
            Arc::new(AnyServer(provider.signature_verification_algorithms.supported_schemes()))
        } else {
            let authorities = authorities(options.authorities.as_deref())?;
            let usual = WebPkiServerVerifier::builder_with_provider(authorities, Arc::clone(&provider)).build();
            let cluster_name = cluster_host.and_then(|host| server_name(host).ok());
            Arc::new(NodeOrCluster { usual: usual.map_err(|error| error.to_string())?, cluster_name })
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
        Ok(Self(Arc::new(config)))
    }

    /// The state of a new connection to `host`, for a socket that the caller drives.
    pub(super) fn session(&self, host: &str) -> io::Result<Session> {
        let connection = ClientConnection::new(Arc::clone(&self.0), server_name(host)?).map_err(io::Error::other)?;
        Ok(Session::with_other_system(connection))
    }

    /// Does the handshake of a connection to `host` that will carry HTTP/2.
    pub(super) async fn connect_http2(&self, host: &str, stream: TcpStream) -> io::Result<TlsStream<TcpStream>> {
        let mut config = ClientConfig::clone(&self.0);
        config.alpn_protocols = vec![b"h2".to_vec()];
        TlsConnector::from(Arc::new(config)).connect(server_name(host)?, stream).await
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
    cluster_name: Option<ServerName<'static>>,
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
        let verify = |name: &ServerName<'_>| self.usual.verify_server_cert(certificate, intermediates, name, ocsp, now);
        match (verify(node_name), &self.cluster_name) {
            (Err(error), Some(cluster_name)) => verify(cluster_name).map_err(|_| error),
            (result, _) => result,
        }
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
