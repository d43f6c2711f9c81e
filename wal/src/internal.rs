//! What only the other crates of this repository use. The promise of compatibility between releases does not cover it.

pub use crate::carry::{Carried, LOST};
pub use crate::directory::checks::{DSYNC, lacks_direct_io};
pub use crate::directory::mounts::{Mount, ignored_flushes, mount_of};
pub use crate::format::reach::{FILE_NAME as REACH_FILE_NAME, Reach};
