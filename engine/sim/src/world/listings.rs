//! Read, then watch: the production [`Listing`] on the watch of a simulated client.
//!
//! Its pages are short, and it drops the end of some, so a listing takes many reads. `checkers/listings.rs` judges the record.

use ringraft_client::internal::{ListStep, Listing, Reply};
use ringraft_client::watch::ListWatchMessage;
use ringraft_net::wire::{Operation, OperationResult};

use super::World;
use crate::checkers::{Checked, Violation};

/// So a page fits into the small buffers of a plan.
const PAGE_KEYS: u32 = 3;

/// The listing of one watch.
pub(crate) struct SimListing {
    listing: Listing,
    /// How many messages of the watch it has taken.
    taken: usize,
    is_reading: bool,
    pub(crate) messages: Vec<ListWatchMessage>,
}

impl SimListing {
    pub(crate) fn new(prefix: Vec<u8>, groups: u32) -> Self {
        Self { listing: Listing::new(prefix, groups), taken: 0, is_reading: false, messages: Vec::new() }
    }

    pub(crate) fn on_reply(&mut self, reply: Reply) -> Checked {
        self.is_reading = false;
        if let Ok((at, results)) = reply
            && let [OperationResult::Items { items, more }] = &results[..]
        {
            let page = self.listing.on_page(at.index, items, *more);
            let page = page.map_err(|error| Violation::new("a watch goes on", error.to_string()))?;
            let kept = PAGE_KEYS as usize - at.index as usize % 2;
            self.messages.extend(page.into_iter().take(kept).map(|pair| self.listing.deliver(pair)));
        }
        Ok(())
    }
}

impl World {
    /// Lets a listing go on until it must wait.
    pub(crate) fn drive_listing(&mut self, client: usize) -> Checked {
        let Some(watcher) = self.watchers.get_mut(&client) else { return Ok(()) };
        let Some(own) = watcher.listing.as_mut().filter(|own| !own.is_reading) else { return Ok(()) };
        loop {
            match own.listing.step() {
                ListStep::Read(mut range) => {
                    if let Operation::Range { limit, .. } = &mut range {
                        *limit = PAGE_KEYS;
                    }
                    own.is_reading = true;
                    return self.ask_for_part(client, &[range]);
                }
                ListStep::Complete => own.messages.push(ListWatchMessage::Complete),
                ListStep::Watch => {
                    let Some(message) = watcher.record.messages.get(own.taken) else { return Ok(()) };
                    own.taken += 1;
                    own.messages.extend(own.listing.on_message(message.clone()));
                }
            }
        }
    }
}
