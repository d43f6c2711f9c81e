//! Tells a refusal for want of disk space or memory from other refusals.
//!
//! Such a refusal is an `Outcome::Unavailable`, and the write had no effect. The start of the message says which
//! resource has run out. The rest is for people.

use super::reply::DISK_FULL;

/// The start of the message of `Outcome::Unavailable` when a node has used up its memory budget.
pub const OUT_OF_MEMORY: &str = "out of memory: ";

/// Whether the message of an `Outcome::Unavailable` says that a disk is full, or that a node is out of memory.
#[must_use]
pub fn is_out_of_room(message: &str) -> bool {
    message.starts_with(DISK_FULL) || message.starts_with(OUT_OF_MEMORY)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_start_of_the_message_counts() {
        assert!(is_out_of_room(DISK_FULL));
        assert!(is_out_of_room(&format!("{DISK_FULL} (node 2)")));
        assert!(is_out_of_room("out of memory: node 2 uses 390 of 400 MiB"));
        assert!(!is_out_of_room("the node stops"));
        assert!(!is_out_of_room("the script said: out of memory: x"));
    }
}
