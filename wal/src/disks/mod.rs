//! The two implementations of [`Disk`](crate::Disk): a real device, and memory.

pub mod device;
pub mod mem;
