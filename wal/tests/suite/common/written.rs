//! Records the bytes of the batches that a log submits to the disk.

use ringraft_wal::batch::{BatchHeader, HEADER_BYTES};
use ringraft_wal::mem::MemDisk;
use ringraft_wal::record::{self, RecordKind, RecordView};
use ringraft_wal::{Beginning, Buffer, DiskOperation, FileNumber, Ticket};

use super::{Model, mark};

/// One batch.
#[derive(Clone, Debug)]
pub(crate) struct Written {
    ticket: Ticket,
    pub(crate) file: FileNumber,
    pub(crate) offset: u64,
    pub(crate) bytes: Vec<u8>,
    /// All up to this batch were durable when it was submitted.
    pub(crate) durable: u64,
    /// The segment that the file held at that time.
    pub(crate) found: Option<u64>,
}

/// Adds the batches that were submitted since the last call.
pub(crate) fn watch(disk: &MemDisk, durable: u64, written: &mut Vec<Written>) {
    let last = written.last().map_or(Ticket(0), |last| last.ticket);
    for operation in disk.pending().iter().filter(|operation| operation.ticket() > last) {
        if let DiskOperation::Write { ticket, file, offset, buffer, length } = operation {
            let buffer: &Buffer = buffer;
            assert_eq!(buffer.as_ref().len(), *length, "a buffer is as long as what is written of it");
            let found = BatchHeader::decode(&disk.files()[file]).ok().map(|header| header.segment_id);
            let (ticket, file, offset, bytes) = (*ticket, *file, *offset, buffer.as_ref().to_vec());
            written.push(Written { ticket, file, offset, bytes, durable, found });
        }
    }
}

impl Written {
    pub(crate) fn header(&self) -> BatchHeader {
        BatchHeader::decode(&self.bytes).expect("a log writes intact headers")
    }

    /// Its records, and where each begins in the batch.
    pub(crate) fn records(&self) -> Vec<(usize, RecordView<'_>)> {
        let end = self.header().used_bytes() as usize;
        let (mut records, mut at) = (Vec::new(), HEADER_BYTES);
        while at < end {
            let (view, consumed) = record::parse(&self.bytes[at..end]).expect("intact").expect("whole");
            records.push((at, view));
            at += consumed;
        }
        records
    }

    /// The content of a log that consists of only this batch.
    pub(crate) fn model(&self) -> Model {
        let mut model = Model::default();
        for (_, view) in self.records() {
            let carried = view.flags & 2 != 0;
            match view.kind {
                RecordKind::Entry => model.entry(view.group, view.term, view.index, view.payload.len()),
                RecordKind::HardState => {
                    let voted_for = (view.payload[8] == 1).then(|| view.payload[0].into());
                    model.hard_state(view.group, view.term, voted_for);
                }
                RecordKind::SnapshotMark => {
                    let replaces_log = view.payload[16] == 1;
                    assert_eq!(view.payload[..8], mark(view.group, view.index, false).file_bytes.to_le_bytes());
                    model.mark(view.group, view.index, replaces_log && !carried);
                }
                RecordKind::Beginning => {
                    let (held, is_first) = (view.payload[0] == 1, view.payload[1] == 1);
                    let beginning = Beginning { held, term: view.term, index: view.index, is_first };
                    if carried {
                        model.groups.entry(view.group).or_default().beginning = Some(beginning);
                    } else {
                        model.begin(view.group, beginning);
                    }
                }
                RecordKind::Seal | RecordKind::Pad => {}
            }
        }
        model
    }
}
