//! The commands of a transaction, until `EXEC`.

use ringraft_net::limits::Limits;

/// Commands to execute atomically, stored as received.
#[derive(Debug, Default)]
pub(crate) struct Transaction {
    text: Vec<u8>,
    /// The end offset of each command in `text`.
    ends: Vec<usize>,
    /// A command was refused, so none will be executed.
    pub(crate) is_broken: bool,
}

impl Transaction {
    /// Queues a command; `false` if there is no room. Half of a request's operations are reserved for watched keys.
    pub(crate) fn push(&mut self, text: &[u8], limits: &Limits) -> bool {
        let has_room =
            self.ends.len() < limits.operations_max / 2 && self.text.len() + text.len() < limits.frame_bytes_max / 2;
        if has_room {
            self.text.extend_from_slice(text);
            self.ends.push(self.text.len());
        }
        has_room
    }

    /// The queued commands, in order.
    pub(crate) fn commands(&self) -> impl Iterator<Item = &[u8]> {
        let starts = std::iter::once(0).chain(self.ends.iter().copied());
        starts.zip(&self.ends).map(|(start, end)| &self.text[start..*end])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_are_kept_as_they_came_and_bounded() {
        let limits = Limits { operations_max: 6, frame_bytes_max: 100, ..Limits::CLIENT };
        let mut transaction = Transaction::default();
        assert!(transaction.push(b"one", &limits) && transaction.push(b"two", &limits));
        assert!(!transaction.push(&[0; 50], &limits), "too long");
        assert!(transaction.push(b"three", &limits) && !transaction.push(b"four", &limits), "too many");
        assert_eq!(transaction.commands().collect::<Vec<_>>(), [&b"one"[..], b"two", b"three"]);
    }
}
