//! Reads certificates and keys from PEM files, and says what a file is if it is something else.
//!
//! Invariant: a certificate in a file is either read, or left out with a remark that names its line.
//!
//! rustls decodes one block at a time. Given a whole file, its `pem_slice_iter` would skip a block in silence if that
//! is indented or has an unknown label, and would mix a block that has no end into the next.

use rustls::pki_types::{CertificateDer, PrivateKeyDer, pem::PemObject};

use crate::text;

/// The blank behind it is left out, so that a block with a no-break space there is reported and not skipped.
const BEGIN: &str = "-----BEGIN";
/// Maximum length of a PEM label. Every label in use is shorter.
const LABEL_CHARS_MAX: usize = 64;
/// Maximum number of unreadable certificates that are reported for one file.
const LEFT_OUT_MAX: usize = 4;

/// One block of a PEM file, up to the next.
struct Section {
    line: usize,
    label: String,
    text: String,
}

impl Section {
    fn parse<T: PemObject>(&self, der: fn(&T) -> &[u8]) -> Result<T, String> {
        T::from_pem_slice(self.text.as_bytes()).ok().filter(|parsed| is_whole(der(parsed))).ok_or_else(|| {
            format!(
                "the {} that begins in line {} is damaged, incomplete, or has lost its line breaks: copy it again",
                self.label, self.line
            )
        })
    }
}

/// Whether the DER data is as long as its header announces. This detects a PEM block that has lost a line, which still
/// decodes as base64.
fn is_whole(der: &[u8]) -> bool {
    match der {
        [0x30, length @ ..=0x7f, rest @ ..] | [0x30, 0x81, length, rest @ ..] => rest.len() >= usize::from(*length),
        [0x30, 0x82, high, low, rest @ ..] => rest.len() >= usize::from(u16::from_be_bytes([*high, *low])),
        _ => der.starts_with(&[0x30]),
    }
}

/// The blocks of a file. `tool` is the openssl subcommand that converts the wanted item from another format.
fn sections(file: &[u8], tool: &str) -> Result<Vec<Section>, String> {
    if let Some(problem) = binary_format(file, tool) {
        return Err(problem);
    }

    // A block in UTF-8 that was appended to UTF-16 would be decoded to other characters, and so be skipped.
    let is_utf16 = matches!(file, [0xff, 0xfe, ..] | [0xfe, 0xff, ..]);
    if is_utf16 && file.windows(BEGIN.len()).any(|bytes| bytes == BEGIN.as_bytes()) {
        return Err(String::from(
            "it begins as UTF-16 and goes on as UTF-8: save each part as UTF-8, and join them again",
        ));
    }

    let text = text::decode(file).map_err(|error| error.to_string())?;
    let mut sections: Vec<Section> = Vec::new();
    for (whole, line) in text.lines().zip(1..) {
        // Indentation or an invisible character must not hide the beginning of a block.
        let whole = whole.trim_matches(|character: char| !character.is_ascii_graphic());

        // If a file without a final newline was concatenated with another, `BEGIN` follows `END` on the same line.
        let joined = whole.find(BEGIN).filter(|_| whole.starts_with("-----END"));
        for part in <[&str; 2]>::from(whole.split_at(joined.unwrap_or(whole.len()))) {
            if let Some(label) = part.strip_prefix(BEGIN) {
                // Keep only the characters that a label can have. Error messages show the label, and in a file that has
                // lost its line breaks the secret key follows on the same line.
                let is_label = |letter: &char| letter.is_ascii_uppercase() || letter.is_ascii_digit() || *letter == ' ';
                sections.push(Section {
                    line,
                    label: label.trim_start().chars().take_while(is_label).take(LABEL_CHARS_MAX).collect(),
                    text: String::new(),
                });
            }
            if let Some(section) = sections.last_mut() {
                section.text.extend([part, "\n"]);
            }
        }
    }
    Ok(sections)
}

/// Returns the certificates in a file, and the reason for each one that cannot be read. Fails if none can be read.
pub(super) fn certificates(file: &[u8]) -> Result<(Vec<CertificateDer<'static>>, Vec<String>), String> {
    let sections = sections(file, "x509")?;
    let (mut found, mut left_out) = (Vec::new(), Vec::new());
    for section @ Section { line, label, .. } in &sections {
        if label == "CERTIFICATE" {
            match section.parse::<CertificateDer<'static>>(|der| der) {
                Ok(certificate) => found.push(certificate),
                Err(problem) => left_out.push(problem),
            }
        } else if label.ends_with(" CERTIFICATE") {
            left_out.push(format!(
                "line {line} has `BEGIN {label}`; copy that one into a file of its own, and convert it with `openssl x509 -in FILE -out NEW`"
            ));
        }
    }
    left_out.truncate(LEFT_OUT_MAX);
    if found.is_empty() {
        return Err(left_out.into_iter().next().unwrap_or_else(|| instead("certificate", &sections)));
    }
    Ok((found, left_out))
}

/// The first private key of a file.
pub(super) fn key(file: &[u8]) -> Result<PrivateKeyDer<'static>, String> {
    let sections = sections(file, "pkey")?;
    let is_encrypted = |section: &&Section| {
        section.label == "ENCRYPTED PRIVATE KEY" || section.text.contains("Proc-Type: 4,ENCRYPTED")
    };
    let is_key = |section: &&Section| matches!(&*section.label, "PRIVATE KEY" | "RSA PRIVATE KEY" | "EC PRIVATE KEY");
    if let Some(key) = sections.iter().filter(is_key).find(|key| !is_encrypted(key)) {
        return key.parse(PrivateKeyDer::secret_der);
    }
    Err(match sections.iter().find(is_encrypted) {
        Some(Section { line, .. }) => format!(
            "the key in line {line} is encrypted, and ringraft does not ask for a passphrase: decrypt it with `openssl pkey -in \
             FILE -out NEW`"
        ),
        None => instead("key", &sections),
    })
}

/// Builds the error for a file that lacks the `wanted` item, and says what the file holds instead.
fn instead(wanted: &str, sections: &[Section]) -> String {
    let found = match sections.first() {
        Some(Section { label, .. }) if label == "PKCS7" => {
            String::from("it is PKCS #7; convert it with `openssl pkcs7 -print_certs -in FILE -out NEW`")
        }
        Some(Section { label, line, .. }) => format!("line {line} has `BEGIN {label}`; is this the right file?"),
        None => format!("no line begins with `{BEGIN}`, as in a PEM file"),
    };
    format!("there is no {wanted} in it: {found}")
}

/// If a file is in one of the binary formats of certificates and keys, says how to convert it.
fn binary_format(file: &[u8], tool: &str) -> Option<String> {
    Some(match file {
        // DER begins with a sequence and its length. In PKCS #12, the version 3 follows.
        [0x30, 0x80, 2, 1, 3, ..] | [0x30, 0x82, _, _, 2, 1, 3, ..] => String::from(
            "it is PKCS #12 (.p12, .pfx), not PEM; convert it with `openssl pkcs12 -nodes -in FILE -out NEW`",
        ),
        // In PKCS #7, an object identifier follows.
        [0x30, 0x80, 6, ..] | [0x30, 0x82, _, _, 6, ..] => {
            String::from("it is PKCS #7; convert it with `openssl pkcs7 -inform der -print_certs -in FILE -out NEW`")
        }
        [0x30, 0x80..=0x83, ..] | [0x30, _, 2, 1, ..] => {
            format!("it is DER, not PEM; convert it with `openssl {tool} -inform der -in FILE -out NEW`")
        }
        _ => return None,
    })
}
