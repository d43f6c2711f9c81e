//! `ringraft tune --boot-unit`: a systemd unit that tunes the machine at each boot.
//!
//! Invariant: a file that this command did not write is left alone.

use std::fs;
use std::io::Read;
use std::io::{ErrorKind, Write};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use anyhow::{Context, Result, bail, ensure};

use crate::command::machine::place::NodeLocation;

/// The first line of every unit that this command writes.
const MARK: &str = "# Written by `ringraft tune --boot-unit`, which also replaces it.";

/// Writes the unit, or replaces an older one of ours.
pub(super) fn write(path: &Path, program: &Path, location: &NodeLocation) -> Result<()> {
    let shown = path.display();
    let is_unit = path.extension().is_some_and(|extension| extension == "service");
    ensure!(is_unit, "invalid unit name {shown}: it must end with .service");
    let mut begin = Vec::new();
    match fs::File::open(path).and_then(|file| file.take(MARK.len() as u64).read_to_end(&mut begin)) {
        Ok(_) if begin == MARK.as_bytes() => {}
        Ok(_) => bail!("{shown} exists, and this command did not write it: remove it, or choose another name"),
        Err(error) if error.kind() == ErrorKind::NotFound => {}
        Err(error) => return Err(error).with_context(|| format!("cannot read {shown}")),
    }
    let unit = unit(program, location)?;
    let absolute = std::path::absolute(path)?;
    let dir = absolute.parent().unwrap_or(Path::new("/"));
    let replace = || {
        let mut file = tempfile::NamedTempFile::new_in(dir)?;
        file.write_all(unit.as_bytes())?;
        file.as_file().set_permissions(fs::Permissions::from_mode(0o644))?;
        file.persist(&absolute).map_err(|error| error.error)
    };
    replace().map(drop).with_context(|| format!("cannot write {shown}"))
}

/// The text of the unit. It runs after the network is up, when the network card's interrupts exist, and before the node
/// starts.
fn unit(program: &Path, location: &NodeLocation) -> Result<String> {
    let program = word(program)?;
    let (arguments, dir) = match &location.config {
        Some(config) => {
            let config = word(&std::path::absolute(config)?)?;
            (format!("--config {}", argument(&config)), config)
        }
        None => {
            let dir = word(&std::path::absolute(&location.data_dir)?)?;
            (format!("--data-dir {} --shards {}", argument(&dir), location.shards), dir)
        }
    };
    Ok(format!(
        "{MARK}
[Unit]
Description=Settings of this machine for ringraft
After=network-online.target irqbalance.service
Wants=network-online.target
Before=ringraft.service
RequiresMountsFor={dir}

[Service]
Type=oneshot
ExecStart={program} tune --apply {arguments}

[Install]
WantedBy=multi-user.target
"
    ))
}

/// Quotes a path as one word of a unit file.
fn word(path: &Path) -> Result<String> {
    let text = path.to_str().filter(|text| !text.contains(char::is_control));
    let text = text.with_context(|| format!("{} cannot be used in a systemd unit: rename it", path.display()))?;
    Ok(format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\"").replace('%', "%%")))
}

/// Escapes `$`: systemd expands variables in arguments, but not in the program name.
fn argument(word: &str) -> String {
    word.replace('$', "$$")
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use super::*;

    fn location(data_dir: &str) -> NodeLocation {
        NodeLocation { data_dir: PathBuf::from(data_dir), shards: 3, config: None }
    }

    #[test]
    fn odd_names_are_quoted() {
        let unit = unit(Path::new("/opt/a b/ringraft"), &location("/data/50% \"$x\"")).expect("a unit");
        let expected = r#"ExecStart="/opt/a b/ringraft" tune --apply --data-dir "/data/50%% \"$$x\"" --shards 3"#;
        assert!(unit.lines().any(|line| line == expected), "{unit}");
        assert!(unit.contains("RequiresMountsFor=\"/data/50%% \\\"$x\\\"\"\n"), "{unit}");
        assert!(super::unit(Path::new("/ringraft"), &location("/a\nExecStart=/bin/sh")).is_err());
    }

    #[test]
    fn only_own_units_are_replaced() {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("tune.service");
        for data_dir in ["/first", "/second"] {
            write(&path, Path::new("/ringraft"), &location(data_dir)).expect("it is written");
            assert!(fs::read_to_string(&path).expect("a unit").contains(data_dir));
        }
        assert_eq!(fs::read_dir(dir.path()).expect("the directory").count(), 1);
        fs::write(&path, "[Unit]\n").expect("a foreign one");
        let refused = write(&path, Path::new("/ringraft"), &location("/")).expect_err("it is not ours").to_string();
        assert!(refused.contains("remove it, or choose another name"), "{refused}");
        assert_eq!(fs::read_to_string(&path).expect("a unit"), "[Unit]\n");
        assert!(write(&dir.path().join("tune.txt"), Path::new("/ringraft"), &location("/")).is_err());
    }
}
