//! `promises.json` in the data directory. `ports/promise_record.rs` says what it holds.
//!
//! A new node, and one of 0.1.4 or older, has no such file. Its shards then begin with their first generation.

use std::io;
use std::path::Path;

use serde::{Deserialize, Serialize};

use super::IdentityError;
use crate::config::digest_of;
use crate::data_dir::disk;
use crate::data_dir::layout::PROMISES as FILE;
use crate::ports::promise_record::PromiseRecord;

#[derive(Serialize, Deserialize)]
struct PromisesFile {
    record: PromiseRecord,
    /// Detects damage.
    digest: String,
}

fn digest(record: &PromiseRecord) -> String {
    let text = serde_json::to_string(record).expect("plain maps and numbers");
    format!("{:016x}", digest_of([("promises", text.as_str())].into_iter()))
}

/// Reads the record.
///
/// # Errors
/// The file is damaged or cannot be read. The node must not start then, because the file may say that it holds the
/// only copy of some writes.
pub(crate) fn read(directory: &Path) -> Result<PromiseRecord, IdentityError> {
    let path = directory.join(FILE);
    let bytes = match std::fs::read(&path) {
        Ok(bytes) => bytes,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(PromiseRecord::default()),
        Err(error) => return Err(super::io_error("read", &path)(error)),
    };

    let damaged = |problem: String| IdentityError::Damaged { path: path.clone(), problem };
    let stored: PromisesFile = serde_json::from_slice(&bytes).map_err(|error| damaged(error.to_string()))?;
    if stored.digest != digest(&stored.record) {
        return Err(damaged(String::from("its digest does not match its values")));
    }
    Ok(stored.record)
}

/// Replaces the file atomically and durably.
///
/// # Errors
/// An I/O error. The file is never left partly written.
pub(crate) fn write(directory: &Path, record: &PromiseRecord) -> io::Result<()> {
    let stored = PromisesFile { record: record.clone(), digest: digest(record) };
    disk::write(&directory.join(FILE), &serde_json::to_vec_pretty(&stored)?)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const RECORD: &str = concat!(
        r#"{"logs":{"0":{"log_id":77,"generation":2,"is_older_copy":false,"absent":{"3":{"since":{"generation":2,"sequence":9},"has_voted":true}}}},"#,
        r#""doubted":{"4":100},"lost_writes":[{"node":2,"shard":0,"conflict":{"group":4,"index":50,"cause":"other_entries"}}]}"#
    );

    fn golden() -> String {
        format!(r#"{{"record":{RECORD},"digest":"a71fdb3abd795d99"}}"#)
    }

    #[test]
    fn the_file_is_golden() {
        let directory = tempfile::tempdir().unwrap();
        assert_eq!(read(directory.path()).unwrap(), PromiseRecord::default());

        let record = serde_json::from_str(RECORD).unwrap();
        write(directory.path(), &record).unwrap();
        let text = std::fs::read_to_string(directory.path().join(FILE)).unwrap();
        assert_eq!(text.split_whitespace().collect::<String>(), golden());
        assert_eq!(read(directory.path()).unwrap(), record);
    }

    proptest! {
        #[test]
        fn a_damaged_file_gives_no_other_record(at in 0..golden().len(), byte in b' '..b'~') {
            let directory = tempfile::tempdir().unwrap();
            let mut bytes = golden().into_bytes();
            bytes[at] = byte;
            std::fs::write(directory.path().join(FILE), bytes).unwrap();

            let record: PromiseRecord = serde_json::from_str(RECORD).unwrap();
            prop_assert!(read(directory.path()).ok().is_none_or(|found| found == record));
        }
    }
}
