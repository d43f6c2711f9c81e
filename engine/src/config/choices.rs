//! The words of the settings `io_backend` and `placement`.

use super::values::SettingText;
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

impl SettingText for Placement {
    fn read(text: &str) -> Result<Self, String> {
        let found = [Self::Ring, Self::Even].into_iter().find(|placement| placement.name() == text);
        found.ok_or_else(|| String::from("unknown placement"))
    }

    fn show(&self) -> String {
        String::from(self.name())
    }
}
