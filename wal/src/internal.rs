//! What only the other crates of this repository use. It is no part of the promise.

pub use crate::carry::{Carried, LOST};
pub use crate::folder::{DSYNC, lacks_direct_io};
pub use crate::mounts::{Mount, ignored_flushes, mount_of};
pub use crate::reach::{FILE_NAME as REACH_FILE_NAME, Reach};
