//! Reports a run: its figures, the verdict on them, and both as text, as a page and as files.
//!
//! `report` has the figures, `goal` judges them, `causes` finds why operations waited, and `story` says what
//! happened. Every kind of benchmark shows its results as a `Page` of the crate `ringraft-page`, which prints itself as
//! text or as HTML.

pub(crate) mod causes;
pub(crate) mod ended;
pub(crate) mod error;
pub(crate) mod goal;
pub(crate) mod hgrm;
mod hlog;
pub(crate) mod merge;
mod pictures;
pub(crate) mod report;
mod report_page;
mod story;
pub(crate) mod table;
#[cfg(test)]
mod tests;
pub(crate) mod unused_cores;
