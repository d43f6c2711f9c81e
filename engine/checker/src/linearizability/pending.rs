//! The known calls that are not yet placed, ordered both by invocation and by return.
//!
//! These are two doubly linked lists in arrays. A removed call keeps its links, so restoring it is as cheap as removing
//! it.
//! Invariant: calls are restored in the reverse order of their removal.

/// The pending calls, numbered by rank.
#[derive(Debug)]
pub(super) struct Pending {
    spans: Vec<(u64, u64)>,
    by_invoked: IndexList,
    by_returned: IndexList,
    count: usize,
}

/// One list; the last array element is its head.
#[derive(Debug)]
struct IndexList {
    next: Vec<u32>,
    previous: Vec<u32>,
}

impl IndexList {
    fn in_order(mut order: Vec<u32>) -> Self {
        let head = order.len() as u32;
        order.push(head);
        let mut links = Self { next: vec![0; order.len()], previous: vec![0; order.len()] };
        for (at, this) in order.iter().enumerate() {
            let next = order[(at + 1) % order.len()];
            links.next[*this as usize] = next;
            links.previous[next as usize] = *this;
        }
        links
    }

    fn remove(&mut self, this: u32) {
        let (previous, next) = (self.previous[this as usize], self.next[this as usize]);
        self.next[previous as usize] = next;
        self.previous[next as usize] = previous;
    }

    fn restore(&mut self, this: u32) {
        let (previous, next) = (self.previous[this as usize], self.next[this as usize]);
        self.next[previous as usize] = this;
        self.previous[next as usize] = this;
    }
}

impl Pending {
    /// Starts with all calls pending. `spans` gives their invocation and return times.
    pub(super) fn new(spans: impl Iterator<Item = (u64, u64)>) -> Self {
        let spans: Vec<(u64, u64)> = spans.collect();
        let ranks = || (0..spans.len() as u32).collect::<Vec<_>>();
        let (mut by_invoked, mut by_returned) = (ranks(), ranks());
        by_invoked.sort_by_key(|rank| spans[*rank as usize].0);
        by_returned.sort_by_key(|rank| spans[*rank as usize].1);
        let (by_invoked, by_returned) = (IndexList::in_order(by_invoked), IndexList::in_order(by_returned));
        Self { count: spans.len(), spans, by_invoked, by_returned }
    }

    pub(super) fn len(&self) -> usize {
        self.count
    }

    pub(super) fn is_empty(&self) -> bool {
        self.count == 0
    }

    pub(super) fn remove(&mut self, rank: u32) {
        self.by_invoked.remove(rank);
        self.by_returned.remove(rank);
        self.count -= 1;
    }

    pub(super) fn restore(&mut self, rank: u32) {
        self.by_invoked.restore(rank);
        self.by_returned.restore(rank);
        self.count += 1;
    }

    /// The earliest return of a pending call. No call that began later may be ordered before that call.
    pub(super) fn first_return(&self) -> u64 {
        let first = self.by_returned.next[self.spans.len()];
        self.spans.get(first as usize).map_or(u64::MAX, |span| span.1)
    }

    /// All pending calls, in order of invocation.
    pub(super) fn in_order(&self) -> impl Iterator<Item = u32> {
        let mut at = self.spans.len() as u32;
        std::iter::from_fn(move || {
            at = self.by_invoked.next[at as usize];
            ((at as usize) < self.spans.len()).then_some(at)
        })
    }

    /// The pending calls that began before any pending call returned.
    pub(super) fn first(&self) -> impl Iterator<Item = u32> {
        let latest = self.first_return();
        self.in_order().take_while(move |rank| self.spans[*rank as usize].0 <= latest)
    }
}
