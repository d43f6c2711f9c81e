//! Loads certificates, keys and authorities from files, and builds the rustls configurations.
//!
//! Invariant: both sides accept a node's certificate for [`GRACE`] after it expires, so a cluster with overdue
//! certificates keeps running and can restart. User certificates have no grace period.

use std::{
    fmt, fs, io,
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use rustls::{
    CertificateError, ClientConfig, DigitallySignedStruct, DistinguishedName, Error, RootCertStore, ServerConfig,
    SignatureScheme,
    client::{
        Resumption, WebPkiServerVerifier,
        danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier},
        verify_server_name,
    },
    crypto::{CryptoProvider, aws_lc_rs},
    pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime},
    server::{
        NoServerSessionStorage, ParsedCertificate, WebPkiClientVerifier,
        danger::{ClientCertVerified, ClientCertVerifier},
    },
    version::TLS13,
};

use super::{
    chain::{ChainValidity, examine},
    lineage::Lineage,
    names::{Proven, name_of},
    pem,
    token::Token,
};
use crate::excerpt::{MESSAGE_CHARS_MAX, excerpt};
use crate::text;

/// HTTP/2, and HTTP/1.1.
const HTTP_PROTOCOLS: [&[u8]; 2] = [b"h2", b"http/1.1"];
/// Maximum number of intermediate certificates. Unauthenticated clients supply them, and searching many for a valid
/// chain is expensive.
const BETWEEN_MAX: usize = 3;
/// How long a node's certificate is still accepted after it expires.
pub const GRACE: Duration = Duration::from_secs(7 * 86_400);

/// Paths of the PEM files.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Files {
    /// This process's certificate, followed by any intermediates.
    pub certificate: PathBuf,
    /// The certificate's private key. Other users must not be able to read the file.
    pub key: PathBuf,
    /// The trusted authorities: one, or both the old and the new one during a rotation.
    pub authorities: PathBuf,
}

/// Why certificates cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum KeysError {
    /// A file cannot be read.
    #[error("cannot read {path}: {error}", path = shown(path))]
    Read {
        /// The file.
        path: PathBuf,
        /// The I/O error.
        error: io::Error,
    },
    /// A secret that others may read.
    #[error("{path} can be read by other users: run `chmod 600 {path}`", path = shown(path))]
    Readable {
        /// The file.
        path: PathBuf,
    },
    /// A file's content is invalid.
    #[error("{path}: {problem}", path = shown(path))]
    Content {
        /// The file.
        path: PathBuf,
        /// What is wrong.
        problem: String,
    },
}

fn shown(path: &Path) -> String {
    excerpt(path.display(), MESSAGE_CHARS_MAX)
}

fn content(path: &Path, problem: impl fmt::Display) -> KeysError {
    KeysError::Content { path: path.to_owned(), problem: problem.to_string() }
}

/// The TLS configuration and credentials for connecting to a cluster.
#[derive(Clone)]
pub struct Dialing {
    pub(super) cluster: [u8; 16],
    pub(super) client: Arc<ClientConfig>,
    /// The token to present if there is no certificate.
    pub(super) token: Option<Token>,
    left_out: Arc<[String]>,
}

impl Dialing {
    /// Authenticates with a token instead of a certificate.
    ///
    /// # Errors
    /// [`KeysError`]
    pub fn with_token(cluster: [u8; 16], authorities: &Path, token: Token) -> Result<Self, KeysError> {
        let mut left_out = Vec::new();
        let (known, _) = read_authorities(authorities, &mut left_out)?;
        let client = dialing(cluster, &known, None).map_err(|error| content(authorities, error))?;
        Ok(Self { cluster, client: Arc::new(client), token: Some(token), left_out: left_out.into() })
    }

    /// A warning for each certificate in its files that cannot be read.
    #[doc(hidden)]
    #[must_use]
    pub fn left_out(&self) -> &[String] {
        &self.left_out
    }
}

impl fmt::Debug for Dialing {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("Dialing").field("token", &self.token).finish_non_exhaustive()
    }
}

impl From<Keys> for Dialing {
    fn from(keys: Keys) -> Self {
        keys.dialing
    }
}

/// A certificate with its key, and the authorities of a cluster.
#[derive(Clone)]
pub struct Keys {
    pub(super) server: Arc<ServerConfig>,
    /// The server configuration for HTTP, which negotiates the version with ALPN.
    pub(super) http: Arc<ServerConfig>,
    pub(super) dialing: Dialing,
    pub(super) lineage: Arc<Lineage>,
    /// Whether clients may present a token instead of a certificate.
    takes_tokens: Arc<AtomicBool>,
    own: CertificateDer<'static>,
    /// All certificates that were read.
    read: Vec<CertificateDer<'static>>,
    examined: ChainValidity,
}

impl fmt::Debug for Keys {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("Keys").field("expires", &self.expires()).finish_non_exhaustive()
    }
}

impl Keys {
    /// Reads the certificates and the key.
    ///
    /// # Errors
    /// [`KeysError`], also if the key does not match the certificate or no trusted authority signed it.
    pub fn read(cluster: [u8; 16], files: &Files) -> Result<Self, KeysError> {
        let mut left_out = Vec::new();
        let (authorities, mut known) = read_authorities(&files.authorities, &mut left_out)?;
        let chain = read_certificates(&files.certificate, &mut left_out)?;
        if chain.len() > 1 + BETWEEN_MAX {
            let problem = format!("there are more than {} certificates in it", 1 + BETWEEN_MAX);
            return Err(content(&files.certificate, problem));
        }
        check_private(&files.key)?;
        let key = read_key(&files.key)?;
        // Add the warnings about unreadable certificates to the error, because such a certificate is the likely cause.
        let unusable = |problem: &str| {
            content(&files.certificate, left_out.iter().fold(problem.to_owned(), |all, one| all + ". " + one))
        };
        let examined = examine(&chain, &known, provider().signature_verification_algorithms.all)
            .map_err(|problem| unusable(&problem))?;
        let own = chain[0].clone();
        let takes_tokens = Arc::<AtomicBool>::default();
        let wrong = |error: String| unusable(&error);
        let client = dialing(cluster, &authorities, Some((&chain, &key))).map_err(wrong)?;
        let lineage = Arc::new(Lineage::of(cluster, &Proven::of(&own)));
        let admitted = Admitted { takes_tokens: Arc::clone(&takes_tokens), lineage: Arc::clone(&lineage) };
        let server = accepting(cluster, &authorities, &chain, &key, admitted).map_err(wrong)?;
        let mut http = server.clone();
        http.alpn_protocols = HTTP_PROTOCOLS.map(Vec::from).to_vec();
        let (server, http) = (Arc::new(server), Arc::new(http));
        let dialing = Dialing { cluster, client: Arc::new(client), token: None, left_out: left_out.into() };
        known.extend(chain);
        Ok(Self { server, http, dialing, lineage, takes_tokens, own, read: known, examined })
    }

    /// See [`Dialing::left_out`].
    #[doc(hidden)]
    #[must_use]
    pub fn left_out(&self) -> &[String] {
        self.dialing.left_out()
    }

    /// When the certificate, an intermediate one or their authority expires, whichever is first; in Unix seconds.
    #[must_use]
    pub fn expires(&self) -> u64 {
        self.examined.chain_ends.min(self.examined.authority_ends)
    }

    /// Like [`Keys::expires`], but ignores the authority's expiry, which only other programs check.
    #[must_use]
    pub fn chain_expires(&self) -> u64 {
        self.examined.chain_ends
    }

    /// When this process's own certificate expires, ignoring the rest of its chain; in Unix seconds.
    #[must_use]
    pub fn own_expires(&self) -> u64 {
        self.examined.own_ends
    }

    /// Checks that the certificate may be used to connect to a node.
    ///
    /// # Errors
    /// The message names the missing key usage.
    pub fn check_dialing(&self) -> Result<(), &'static str> {
        let lacks = "its extended key usage, or that of an intermediate, lacks clientAuth: users need that to connect, and \
                     so does a node, for the other nodes and for its own HTTP and gRPC";
        if self.examined.may_dial { Ok(()) } else { Err(lacks) }
    }

    /// Checks that the certificate may be used by a node to accept connections.
    ///
    /// # Errors
    /// The message names the missing key usage.
    pub fn check_serving(&self) -> Result<(), &'static str> {
        let lacks =
            "its extended key usage, or that of an intermediate, lacks serverAuth: a node needs that and clientAuth";
        if self.examined.may_serve { Ok(()) } else { Err(lacks) }
    }

    /// Whether the certificate has the name by which clients know every node of the cluster.
    #[must_use]
    pub fn is_of_cluster(&self) -> bool {
        is_named(&self.own, &name_of(self.dialing.cluster, None))
    }

    /// Whether both have the same leaf certificate.
    #[must_use]
    pub fn have_own_of(&self, other: &Self) -> bool {
        self.own == other.own
    }

    /// Whether both were loaded from the same certificates.
    #[must_use]
    pub fn are_as(&self, other: &Self) -> bool {
        self.read == other.read
    }

    /// Whether the certificate is that of this node.
    #[must_use]
    pub fn is_of_node(&self, node: u64) -> bool {
        Proven::of(&self.own).is_node(self.dialing.cluster, node)
    }

    /// Sets whether new connections may present a token instead of a certificate.
    pub(super) fn take_tokens(&self, takes: bool) {
        self.takes_tokens.store(takes, Ordering::Relaxed);
    }
}

fn provider() -> Arc<CryptoProvider> {
    Arc::new(aws_lc_rs::default_provider())
}

/// Checks that a file's permissions are strict enough for a secret.
///
/// # Errors
/// Other users have access to the file.
pub fn check_private(path: &Path) -> Result<(), KeysError> {
    // Allow root-owned, group-readable files: that is a common way to give secrets to a service.
    let is_readable =
        |found: fs::Metadata| found.is_file() && found.mode() & if found.uid() == 0 { 0o027 } else { 0o077 } != 0;
    match fs::metadata(path).is_ok_and(is_readable) {
        true => Err(KeysError::Readable { path: path.to_owned() }),
        false => Ok(()),
    }
}

fn read<T>(path: &Path, parse: fn(&[u8]) -> Result<T, String>) -> Result<T, KeysError> {
    let bytes = fs::File::open(path).and_then(|file| text::bytes(file, text::FILE_BYTES_MAX));
    let bytes = bytes.map_err(|error| KeysError::Read { path: path.to_owned(), error })?;
    parse(&bytes).map_err(|problem| content(path, problem))
}

/// Reads a private key from a PEM file.
///
/// # Errors
/// The file cannot be read, or the error says what it holds instead.
pub fn read_key(path: &Path) -> Result<PrivateKeyDer<'static>, KeysError> {
    read(path, pem::key)
}

/// Reads the certificates of a PEM file.
///
/// # Errors
/// The file cannot be read, or the error says what it holds instead.
pub fn read_chain(path: &Path) -> Result<Vec<CertificateDer<'static>>, KeysError> {
    read_certificates(path, &mut Vec::new())
}

/// Reads the certificates of a PEM file as authorities.
///
/// # Errors
/// As for [`read_chain`].
pub fn read_authorities_of(path: &Path) -> Result<Arc<RootCertStore>, KeysError> {
    read_authorities(path, &mut Vec::new()).map(|(authorities, _)| authorities)
}

/// The certificates in a file. Adds a warning to `left_out` for each that cannot be read.
fn read_certificates(path: &Path, left_out: &mut Vec<String>) -> Result<Vec<CertificateDer<'static>>, KeysError> {
    let (found, problems) = read(path, pem::certificates)?;
    left_out.extend(problems.iter().map(|problem| format!("{}: a certificate is left out: {problem}", shown(path))));
    Ok(found)
}

/// Whether the first certificate in a file was issued by another authority, judged by the absence of `key_identifier`
/// from the certificate's bytes.
#[must_use]
pub fn is_of_other_authority(path: &Path, key_identifier: &[u8]) -> bool {
    let chain = read_certificates(path, &mut Vec::new()).unwrap_or_default();
    chain.first().is_some_and(|own| own.windows(key_identifier.len()).all(|part| part != key_identifier))
}

/// The authorities in a file, and their certificates.
fn read_authorities(
    path: &Path,
    left_out: &mut Vec<String>,
) -> Result<(Arc<RootCertStore>, Vec<CertificateDer<'static>>), KeysError> {
    let (mut authorities, known) = (RootCertStore::empty(), read_certificates(path, left_out)?);
    for authority in known.clone() {
        authorities.add(authority).map_err(|error| content(path, error))?;
    }
    Ok((Arc::new(authorities), known))
}

/// A certificate chain and its private key.
type Own<'a> = (&'a [CertificateDer<'static>], &'a PrivateKeyDer<'static>);

/// Builds the client configuration. A client without a certificate must present a token.
fn dialing(cluster: [u8; 16], authorities: &Arc<RootCertStore>, own: Option<Own<'_>>) -> Result<ClientConfig, String> {
    let text = |error: &dyn fmt::Display| error.to_string();
    let nodes = WebPkiServerVerifier::builder_with_provider(Arc::clone(authorities), provider()).build();
    let nodes = GracePeriodVerifier { cluster, strict: nodes.map_err(|error| text(&error))?, admitted: () };
    let client = ClientConfig::builder_with_provider(provider()).with_protocol_versions(&[&TLS13]);
    let client = client.map_err(|error| text(&error))?.dangerous().with_custom_certificate_verifier(Arc::new(nodes));
    let mut client = match own {
        Some((chain, key)) => {
            client.with_client_auth_cert(chain.to_vec(), key.clone_key()).map_err(|error| match error {
                Error::InconsistentKeys(_) => {
                    text(&"the key belongs to another certificate: give the key made with this one")
                }
                other => text(&other),
            })?
        }
        None => client.with_no_client_auth(),
    };
    client.resumption = Resumption::disabled();
    Ok(client)
}

/// Builds the server configuration.
fn accepting(
    cluster: [u8; 16],
    authorities: &Arc<RootCertStore>,
    chain: &[CertificateDer<'static>],
    key: &PrivateKeyDer<'static>,
    admitted: Admitted,
) -> Result<ServerConfig, String> {
    let text = |error: &dyn fmt::Display| error.to_string();
    let clients = WebPkiClientVerifier::builder_with_provider(Arc::clone(authorities), provider()).build();
    let clients = GracePeriodVerifier { cluster, strict: clients.map_err(|error| text(&error))?, admitted };
    let server = ServerConfig::builder_with_provider(provider()).with_protocol_versions(&[&TLS13]);
    let server = server.map_err(|error| text(&error))?.with_client_cert_verifier(Arc::new(clients));
    let mut server = server.with_single_cert(chain.to_vec(), key.clone_key()).map_err(|error| text(&error))?;
    server.send_tls13_tickets = 0;
    server.session_storage = Arc::new(NoServerSessionStorage {});
    Ok(server)
}

/// A verifier that checks a recently expired certificate again as of its expiry time.
#[derive(Debug)]
struct GracePeriodVerifier<V: ?Sized, A = ()> {
    cluster: [u8; 16],
    strict: Arc<V>,
    admitted: A,
}

/// Which clients a node admits.
#[derive(Debug)]
struct Admitted {
    /// Whether clients may present a token instead of a certificate.
    takes_tokens: Arc<AtomicBool>,
    lineage: Arc<Lineage>,
}

/// Verifies as of `now`, or as of the expiry time if that is within the grace period.
fn in_grace<T>(now: UnixTime, verify: impl Fn(UnixTime) -> Result<T, Error>) -> Result<T, Error> {
    match verify(now) {
        Err(Error::InvalidCertificate(CertificateError::ExpiredContext { not_after, .. }))
            if now.as_secs().saturating_sub(not_after.as_secs()) < GRACE.as_secs() =>
        {
            verify(not_after)
        }
        verified => verified,
    }
}

fn check_length(between: &[CertificateDer<'_>]) -> Result<(), Error> {
    if between.len() <= BETWEEN_MAX {
        Ok(())
    } else {
        Err(Error::General(format!("more than {BETWEEN_MAX} certificates between the leaf and the authority")))
    }
}

/// The server is always a node, because its name is verified.
impl ServerCertVerifier for GracePeriodVerifier<WebPkiServerVerifier> {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        between: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        check_length(between)?;
        in_grace(now, |at| self.strict.verify_server_cert(certificate, between, name, ocsp, at))
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.strict.verify_tls12_signature(message, certificate, signed)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.strict.verify_tls13_signature(message, certificate, signed)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.strict.supported_verify_schemes()
    }
}

impl ClientCertVerifier for GracePeriodVerifier<dyn ClientCertVerifier, Admitted> {
    fn client_auth_mandatory(&self) -> bool {
        !self.admitted.takes_tokens.load(Ordering::Relaxed)
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        self.strict.root_hint_subjects()
    }

    fn verify_client_cert(
        &self,
        certificate: &CertificateDer<'_>,
        between: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        check_length(between)?;
        if self.admitted.lineage.is_foreign_node(&Proven::of(certificate)) {
            return Err(CertificateError::NotValidForName.into());
        }
        let verify = |at| self.strict.verify_client_cert(certificate, between, at);
        if is_named(certificate, &name_of(self.cluster, None)) { in_grace(now, verify) } else { verify(now) }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.strict.verify_tls12_signature(message, certificate, signed)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.strict.verify_tls13_signature(message, certificate, signed)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.strict.supported_verify_schemes()
    }
}

fn is_named(certificate: &CertificateDer<'_>, name: &ServerName<'_>) -> bool {
    ParsedCertificate::try_from(certificate).is_ok_and(|parsed| verify_server_name(&parsed, name).is_ok())
}
