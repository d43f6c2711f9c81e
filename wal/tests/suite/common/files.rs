//! Real directories for the production disk.

use std::fs;
use std::path::Path;
use std::time::Duration;

use ringraft_wal::glommio::{FlushMethod, GlommioDisk, OpenError, Opened};
use ringraft_wal::{DiskCompletion, ValidConfig, WalConfig};

pub(crate) use super::host::run;
use super::host::{queue, sleep};
use super::identity;
use crate::reference::bytes::meta_file;
use crate::reference::writer::Writer;

/// A block size that every device supports.
pub(crate) const PAGE: usize = 4_096;

pub(crate) fn temp_dir() -> tempfile::TempDir {
    tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap()
}

/// A directory with the files of the reference writer.
pub(crate) fn dir_of(writer: &Writer) -> tempfile::TempDir {
    let dir = temp_dir();
    let write = |name: &str, bytes: &[u8]| fs::write(dir.path().join(name), bytes).unwrap();
    let (version, salt) = writer.salt.map_or((1, 0), |salt| (2, salt));
    write("wal.meta", &meta_file(&writer.config, version, writer.files.len() as u64, salt));
    for (number, image) in writer.files.iter().enumerate() {
        write(&format!("{number:04}.segment"), image);
    }
    for (name, bytes) in &writer.snapshots {
        write(&format!("{:08x}-{:016x}.snapshot", name.group, name.index), bytes);
    }
    dir
}

/// The salt field of a directory's `wal.meta`.
pub(crate) fn salt_of(directory: &Path) -> u32 {
    u32::from_le_bytes(fs::read(directory.join("wal.meta")).unwrap()[28..32].try_into().unwrap())
}

/// The sorted names of the files that contain `pattern`.
pub(crate) fn names(directory: &Path, pattern: &str) -> Vec<String> {
    let all = fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap());
    let mut names: Vec<String> = all.filter(|name| name.contains(pattern)).collect();
    names.sort();
    names
}

/// Segments of 16 pages, one of them kept ready, unless `edit` changes that.
pub(crate) fn paged(edit: impl FnOnce(&mut WalConfig)) -> ValidConfig {
    let mut config = WalConfig {
        segment_bytes: 16 * PAGE as u64,
        segments_ready: 1,
        batch_bytes_max: 4 * PAGE,
        record_bytes_max: 8 * PAGE,
        ..WalConfig::default()
    };
    edit(&mut config);
    config.validate(identity()).unwrap()
}

pub(crate) async fn open(directory: &Path, config: &ValidConfig) -> Result<Opened, OpenError> {
    ringraft_wal::glommio::open(directory, config, FlushMethod::Fdatasync, queue(|| {}), &|_| {}).await
}

pub(crate) async fn next_completion(disk: &GlommioDisk) -> DiskCompletion {
    loop {
        if let Some(completion) = disk.completions().pop() {
            return completion;
        }
        sleep(Duration::from_micros(50)).await;
    }
}
