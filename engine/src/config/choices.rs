//! The words of the settings `io_backend`, `http_proxy` and `placement`.

use super::values::{SettingText, Switch};
use crate::topology::Placement;

/// How the shards do network and file I/O.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IoBackend {
    /// io_uring if the machine allows it, else epoll.
    Auto,
    /// io_uring, or no start.
    IoUring,
    /// epoll, and threads for the files.
    Epoll,
}

impl SettingText for IoBackend {
    fn read(text: &str) -> Result<Self, String> {
        let found = [Self::Auto, Self::IoUring, Self::Epoll].into_iter().find(|backend| backend.show() == text);
        found.ok_or_else(|| String::from("unknown backend"))
    }

    fn show(&self) -> String {
        String::from(match self {
            Self::Auto => "auto",
            Self::IoUring => "io_uring",
            Self::Epoll => "epoll",
        })
    }
}

/// Which HTTP writes a follower forwards to the leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HttpProxy {
    /// All but those to `/kv/put` and `/kv/del`.
    Auto,
    /// All.
    On,
    /// None that it can redirect.
    Off,
}

impl SettingText for HttpProxy {
    fn read(text: &str) -> Result<Self, String> {
        match Switch::read(text) {
            Ok(Switch::On) => Ok(Self::On),
            Ok(Switch::Off) => Ok(Self::Off),
            Err(_) if text == "auto" => Ok(Self::Auto),
            Err(_) => Err(String::from("it is not `auto`, `on` or `off`")),
        }
    }

    fn show(&self) -> String {
        String::from(match self {
            Self::Auto => "auto",
            Self::On => "on",
            Self::Off => "off",
        })
    }
}

impl SettingText for Placement {
    fn read(text: &str) -> Result<Self, String> {
        let found = [Self::Ring, Self::Even].into_iter().find(|placement| placement.name() == text);
        found.ok_or_else(|| String::from("unknown placement"))
    }

    fn show(&self) -> String {
        String::from(self.name())
    }
}
