//! Decides when the file `wal.reach` is written, and what it may say.
//!
//! That file, the *note*, records how far the log is durable and committed, so that recovery can detect a log that has
//! lost its end. `format/reach.rs` has the format.
//!
//! Invariant: at most one write of the note is in flight, and no append waits for it.

use crate::disk::Disk;
use crate::format::reach::{REMARK_BYTES_MAX, Reach, append_remark};
use crate::wal::Wal;

/// The usual interval between two writes of the note while the log grows, in ticks.
const NOTE_TICKS: u32 = 4;

impl Wal {
    /// The sequence of the newest batch that has records. The durability marks after that batch are left out: if the
    /// note named one, recovery would treat damage to the mark as corruption.
    fn records_end(&self) -> u64 {
        self.accepted_sequence() - u64::from(self.marks)
    }

    /// Writes the note if it is out of date and a write is due. Call this once per tick.
    ///
    /// A write is due every `NOTE_TICKS` ticks, when the log has entered a new segment, and at once if `is_urgent`.
    /// `uncommitted` yields each group with the index of its first entry that is not known to be committed.
    pub fn note_reach(&mut self, is_urgent: bool, uncommitted: impl Iterator<Item = (u32, u64)>, disk: &mut dyn Disk) {
        let noted = self.reach.noted;
        let durable = self.durable_sequence;
        let end = self.records_end();
        let newest = self.segments.log().back();
        let is_new_segment =
            newest.is_some_and(|newest| (noted.sequence + 1..=durable.min(end)).contains(&newest.first_sequence));
        self.reach.ticks = self.reach.ticks.saturating_add(1);
        let is_due = is_urgent || is_new_segment || self.reach.ticks >= NOTE_TICKS;
        let is_current = noted.committed_sequence >= end && !self.reach.is_outdated;
        if !is_due || is_current || self.reach.writing.is_some() || self.poison.is_some() {
            return;
        }
        self.reach.ticks = 0;
        // A committed sequence waits in `reach.next` until all batches that existed when it was computed are durable.
        // Under load this tick's batches are still in flight, so their commits appear only in the next note.
        let is_durable = |next: &mut Reach| next.sequence <= durable;
        let earlier = self.reach.next.take_if(is_durable);
        if self.reach.next.is_none() {
            let locations = uncommitted.filter_map(|(group, index)| self.groups.get(&group)?.get(index));
            // The open batch may still get entries that are not committed.
            let closed = end.min(self.submitted_sequence);
            let committed_sequence = locations.map(|location| location.sequence(end) - 1).fold(closed, u64::min);
            self.reach.next = Some(Reach { sequence: end, committed_sequence });
        }
        let proven = self.reach.next.take_if(is_durable).or(earlier).unwrap_or_default();
        let reach = Reach {
            sequence: durable.min(end).max(noted.sequence),
            committed_sequence: proven.committed_sequence.max(noted.committed_sequence),
        };
        if reach != noted || self.reach.is_outdated {
            let mut note = reach.encode(self.identity);
            append_remark(&mut note, &self.reach.remark);

            let ticket = self.tickets.take();
            self.reach.noted = reach;
            self.reach.is_outdated = false;
            self.reach.writing = disk.write_reach(ticket, note).then_some(ticket);
        }
    }

    /// Has the note written again when it is next due. That tries an idle disk, and takes no space in the log.
    pub fn repeat_note(&mut self) {
        self.reach.is_outdated = true;
    }

    /// Whether a write of the note is in flight.
    #[must_use]
    pub fn is_writing_note(&self) -> bool {
        self.reach.writing.is_some()
    }

    /// Whether the note covers the log's newest batch with records, and no write of the note is in flight.
    #[must_use]
    pub fn is_reach_noted(&self) -> bool {
        self.reach.noted.sequence >= self.records_end() && self.reach.writing.is_none()
    }

    /// The bytes that the owner keeps in the note. After a crash they may be older ones, or none.
    #[must_use]
    pub fn remark(&self) -> &[u8] {
        &self.reach.remark
    }

    /// Replaces those bytes. The next note that is due stores them.
    ///
    /// # Panics
    /// If there are more than [`REMARK_BYTES_MAX`].
    pub fn set_remark(&mut self, remark: impl IntoIterator<Item = u8>) {
        self.reach.remark.clear();
        self.reach.remark.extend(remark);
        assert!(self.reach.remark.len() <= REMARK_BYTES_MAX, "a remark fits into the note");
        self.reach.is_outdated = true;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::{ValidConfig, WalConfig, WalIdentity};
    use crate::disks::mem::MemDisk;
    use crate::recovery::RecoveryError;

    fn config() -> ValidConfig {
        WalConfig { segment_bytes: 8 << 20, ..WalConfig::default() }.validate(WalIdentity::default()).unwrap()
    }

    fn append(wal: &mut Wal, disk: &mut MemDisk, term: u64, index: u64) {
        wal.begin_entry(0, term, index, 0, disk).unwrap();
        wal.finish_entry(0);
        wal.submit(disk).unwrap();
    }

    /// A log with the entries 1 to 3 of group 0, each in a batch of its own.
    fn log_of_three() -> (Wal, MemDisk) {
        let mut disk = MemDisk::new(&config(), 3);
        let mut wal = Wal::new(config(), disk.recover(&config()).unwrap(), &mut disk);
        for index in 1..=3 {
            append(&mut wal, &mut disk, 1, index);
            disk.run(&mut wal, &mut Vec::new()).unwrap();
        }
        (wal, disk)
    }

    #[test]
    fn row_41_a_log_that_ends_before_its_note_is_damaged() {
        let (mut wal, mut disk) = log_of_three();
        wal.note_reach(true, std::iter::empty(), &mut disk);
        assert!(wal.is_reach_noted());
        disk.files_mut().values_mut().for_each(|file| file.fill(0));
        let Err(RecoveryError::Corruption(damage)) = disk.recover(&config()) else { panic!("it starts") };
        assert_eq!((damage.sequence, damage.durable_sequence), (1, 3));
    }

    #[test]
    fn a_note_is_repeated_only_on_request() {
        let (mut wal, mut disk) = log_of_three();
        wal.note_reach(true, std::iter::empty(), &mut disk);
        let written = std::mem::take(&mut disk.reach);

        wal.note_reach(true, std::iter::empty(), &mut disk);
        assert!(disk.reach.is_empty());
        wal.repeat_note();
        wal.note_reach(true, std::iter::empty(), &mut disk);
        assert!(!written.is_empty() && disk.reach == written);
    }

    #[test]
    fn a_remark_is_stored_although_the_log_stands_still() {
        let (mut wal, mut disk) = log_of_three();
        wal.note_reach(true, std::iter::empty(), &mut disk);
        wal.set_remark(*b"seen");
        wal.note_reach(true, std::iter::empty(), &mut disk);

        let reopened = Wal::without_new_files(config(), disk.recover(&config()).unwrap());
        assert_eq!(reopened.remark(), b"seen");
    }

    #[test]
    fn free_files_are_read_only_if_the_log_may_have_gone_on() {
        let (mut wal, mut disk) = log_of_three();
        for _ in 0..10 {
            wal.tick(&mut disk);
            wal.submit(&mut disk).unwrap();
            disk.run(&mut wal, &mut Vec::new()).unwrap();
        }
        wal.note_reach(true, std::iter::empty(), &mut disk);
        let note = wal.reach.noted.encode(wal.identity);
        let files_read = |disk: &mut MemDisk, note: &[u8]| {
            let (mut recovery, files) = (crate::Recovery::new(&config(), 3), disk.files_mut());
            recovery.reach(note);
            files.iter().for_each(|(file, image)| recovery.first_block(*file, image));
            let read = || recovery.next_file().inspect(|file| recovery.segment(*file, &files[file]).unwrap());
            (std::iter::from_fn(read).count(), recovery.finish().is_ok())
        };
        assert_eq!((files_read(&mut disk, &note), files_read(&mut disk, &[])), ((1, true), (3, true)));
        disk.files_mut().values_mut().for_each(|file| file[config().block_bytes..].fill(0));
        assert_eq!(files_read(&mut disk, &note), (3, false));
    }

    #[test]
    fn a_commit_is_noted_only_when_the_entries_that_it_replaces_cannot_come_back() {
        let (mut wal, mut disk) = log_of_three();
        let committed = |disk: &MemDisk| disk.recover(&config()).unwrap().groups[&0].committed_index();
        wal.note_reach(true, [(0, 2)].into_iter(), &mut disk);
        assert_eq!(committed(&disk), 1);
        append(&mut wal, &mut disk, 2, 2);
        wal.note_reach(true, [(0, 3)].into_iter(), &mut disk);
        assert_eq!(committed(&disk), 1, "the disk still has the entries of term 1");
        disk.run(&mut wal, &mut Vec::new()).unwrap();
        wal.note_reach(true, [(0, 3)].into_iter(), &mut disk);
        assert_eq!(committed(&disk), 2);
    }

    #[test]
    fn an_entry_that_joins_an_open_batch_is_not_committed_with_it() {
        let (mut wal, mut disk) = log_of_three();
        wal.begin_entry(0, 1, 4, 0, &mut disk).unwrap();
        wal.finish_entry(0);
        wal.note_reach(true, [(0, 5)].into_iter(), &mut disk);
        append(&mut wal, &mut disk, 1, 5);
        disk.run(&mut wal, &mut Vec::new()).unwrap();
        wal.note_reach(true, [(0, 5)].into_iter(), &mut disk);
        assert_eq!(disk.recover(&config()).unwrap().groups[&0].committed_index(), 3);
    }
}
