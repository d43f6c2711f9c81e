//! Examines the certificate chain that a process has loaded: whether an authority stands behind it, what it may be used
//! for, and when it ends.
//!
//! The clock is not asked. A chain that has ended can still be loaded, and its user decides what follows.

use std::time::Duration;

use rustls::pki_types::{CertificateDer, SignatureVerificationAlgorithm, TrustAnchor, UnixTime};
use webpki::{EndEntityCert, Error, KeyUsage, anchor_from_trusted_cert};

/// The latest time that a certificate can express, in Unix seconds: the end of the year 9999.
const NEVER: u64 = 253_402_300_799;

/// What [`examine`] found. Times are in Unix seconds.
#[derive(Clone, Copy, Debug)]
pub(super) struct ChainValidity {
    /// When the leaf certificate expires.
    pub(super) own_ends: u64,
    /// When the certificate ends, or an intermediate one if that is earlier.
    pub(super) chain_ends: u64,
    /// When the authority that signed the chain expires. rustls ignores this, but other programs do not.
    pub(super) authority_ends: u64,
    /// Whether the chain allows `serverAuth`.
    pub(super) may_serve: bool,
    /// Whether the chain allows `clientAuth`.
    pub(super) may_dial: bool,
}

/// Examines a chain, whose first certificate must be the leaf. The error says what the chain lacks.
pub(super) fn examine(
    chain: &[CertificateDer<'_>],
    authorities: &[CertificateDer<'_>],
    algorithms: &[&dyn SignatureVerificationAlgorithm],
) -> Result<ChainValidity, String> {
    examine_in_order(chain, authorities, algorithms).map_err(|problem| {
        let is_own =
            |at: &usize| examine_in_order(&[&chain[*at..], &chain[..*at]].concat(), authorities, algorithms).is_ok();
        (1..chain.len()).find(is_own).map_or(problem, |at| {
            format!("its chain is in the wrong order: the leaf certificate is number {}, but must come first", at + 1)
        })
    })
}

fn examine_in_order(
    chain: &[CertificateDer<'_>],
    authorities: &[CertificateDer<'_>],
    algorithms: &[&dyn SignatureVerificationAlgorithm],
) -> Result<ChainValidity, String> {
    let own = EndEntityCert::try_from(&chain[0]).map_err(|error| problem(&error))?;
    let anchors: Vec<TrustAnchor<'_>> = authorities.iter().flat_map(anchor_from_trusted_cert).collect();
    // The file may hold an intermediate that is not needed, whose expiry must not count. So try each certificate's
    // expiry time, latest first: the chain expires at the first of these times at which it verifies.
    let own_ends = ends(&chain[0]);
    let mut times: Vec<u64> = chain.iter().map(ends).filter(|time| *time <= own_ends).collect();
    times.sort_unstable();
    let verify = |usage: KeyUsage| {
        let at = |time: &u64| {
            let path = own.verify_for_usage(algorithms, &anchors, &chain[1..], unix(*time), usage, None, None)?;
            Ok((*time, path.anchor().clone()))
        };
        times.iter().map(at).rev().reduce(Result::or).unwrap_or(Err(Error::UnknownIssuer))
    };
    let (serving, dialing) = (verify(KeyUsage::server_auth()), verify(KeyUsage::client_auth()));
    let (may_serve, may_dial) = (serving.is_ok(), dialing.is_ok());
    let (chain_ends, anchor) = match (serving, dialing) {
        (Ok(found), _) | (_, Ok(found)) => found,
        (Err(Error::RequiredEkuNotFoundContext(_)), Err(error)) | (Err(error), _) => return Err(problem(&error)),
    };
    let is_behind = |authority: &&CertificateDer<'_>| anchor_from_trusted_cert(authority).is_ok_and(|it| it == anchor);
    let authority_ends = authorities.iter().filter(is_behind).map(ends).max().unwrap_or(NEVER);
    Ok(ChainValidity { own_ends, chain_ends, authority_ends, may_serve, may_dial })
}

/// When one certificate expires, in Unix seconds. webpki exposes that time only in its `CertExpired` error, so this
/// verifies the certificate at a time far in the future. Expiry is the first thing that webpki checks.
fn ends(certificate: &CertificateDer<'_>) -> u64 {
    let Ok(parsed) = EndEntityCert::try_from(certificate) else { return NEVER };
    match parsed.verify_for_usage(&[], &[], &[], unix(NEVER), KeyUsage::server_auth(), None, None) {
        Err(Error::CertExpired { not_after, .. }) => not_after.as_secs(),
        _ => NEVER,
    }
}

fn unix(seconds: u64) -> UnixTime {
    UnixTime::since_unix_epoch(Duration::from_secs(seconds))
}

fn problem(error: &Error) -> String {
    String::from(match error {
        Error::UnknownIssuer | Error::InvalidSignatureForPublicKey => {
            "no authority of the cluster has signed it; if an intermediate authority has, append its certificate to this file"
        }
        Error::RequiredEkuNotFoundContext(_) => {
            "its extended key usage, or that of an intermediate, allows neither clientAuth nor serverAuth: a user needs \
             clientAuth, and a node both"
        }
        Error::CaUsedAsEndEntity => {
            "its first certificate belongs to an authority: the leaf certificate must come first"
        }
        Error::UnsupportedCertVersion => "it has X.509 version 1, without names: it needs a subject alternative name",
        Error::CertExpired { .. } | Error::CertNotValidYet { .. } => {
            "its certificates are never valid at the same time"
        }
        other => return format!("it cannot be used: {other}"),
    })
}
