//! Reports a run: its figures, the verdict on them, and both as text, as a page and as files.
//!
//! `report` and `findings` have the figures, `causes` finds why operations waited, and `story` says what happened.
//! Every kind of benchmark shows its results as a `Page` of the crate `ringraft-page`, which prints itself as text or as
//! HTML.

pub(crate) mod causes;
pub mod conditions;
pub(crate) mod ended;
pub(crate) mod error;
pub(crate) mod findings;
pub mod hgrm;
mod hlog;
pub mod merge;
mod pictures;
pub mod report;
mod report_page;
mod story;
pub mod table;
#[cfg(test)]
mod tests;
pub(crate) mod unused_cores;
