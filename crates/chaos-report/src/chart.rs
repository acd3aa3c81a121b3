//! Draws the charts as SVG, so that users can select and print their text, and tests can compare
//! it.

mod axis;
pub(crate) mod close_ups;
pub(crate) mod curves;
mod frame;
mod lanes;
pub(crate) mod legend;
mod load;
mod logs;
pub(crate) mod outages;
pub(crate) mod palette;
pub(crate) mod picture;
pub(crate) mod timeline;
