//! Charges commands as the nodes up to peer protocol 9 did, so that their logs give the same data when they are applied.
//!
//! There a limit refuses one command, and the request goes on. Strings, collections and entries have separate budgets, and
//! every command is charged its whole collection. A term without the key `\0ringraft/rules` has these rules.

use std::cell::Cell;

use super::{Budget, CommandRules, Failed, Work};

/// The bytes of collections that a request may read and write.
const COLLECTION_BYTES_MAX: usize = 16 << 20;
/// An entry refuses its remaining commands once it has read and written more than this.
const ENTRY_BYTES_MAX: usize = 8 << 20;

impl Budget {
    /// The budget of a request that may set `set_bytes_max` of whole values. `None` if its entry, which has read and written
    /// `entry_bytes` so far, takes no more commands.
    pub(in crate::state_machine) fn protocol_9(set_bytes_max: usize, entry_bytes: usize) -> Option<Self> {
        let set_bytes_left = Cell::new(set_bytes_max);
        (entry_bytes <= ENTRY_BYTES_MAX).then(|| Self { set_bytes_left, ..Self::under(CommandRules::Protocol9) })
    }

    pub(super) fn charge_as_protocol_9(&self, steps: &[(Work<'_>, usize)]) -> Result<(), Failed> {
        let bytes: usize = steps.iter().map(|(_, bytes)| bytes).sum();
        match steps {
            [] | [(Work::Filter, _), ..] => {}
            [(Work::Set | Work::Expire(_), _), ..] => {
                let text = "ERR not done: the commands before it in this request have written too many bytes";
                let left = self.set_bytes_left.get().checked_sub(bytes).ok_or_else(|| Failed::limit(text))?;
                self.set_bytes_left.set(left);
            }
            _ => {
                self.spent_bytes.update(|spent| spent + bytes);
                if self.spent_bytes.get() > COLLECTION_BYTES_MAX {
                    return Err(Failed::limit(
                        "ERR not done: this request reads too many bytes of hashes, lists and sets",
                    ));
                }
            }
        }
        Ok(())
    }
}
