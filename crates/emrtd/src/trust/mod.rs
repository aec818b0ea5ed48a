//! Trust material: reading it, and deciding what follows from the anchors.

pub(crate) mod file;
pub(crate) mod item;
pub(crate) mod master_list;
pub(crate) mod standing;
pub(crate) mod store;
mod text;
pub(crate) mod web;
