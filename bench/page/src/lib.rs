//! Writes the reports of the load generator as text, HTML and SVG. Programs use it through `ringraft-bench`.
//!
//! None of this code runs during a measurement. It is a crate of its own so that a release build need not optimise it.

mod chart;
mod compat;
pub mod html;
#[doc(hidden)]
pub mod internal;
mod page;
pub mod plot;
