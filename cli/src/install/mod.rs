//! An installation: a folder with `portcullis.toml`, which `init` or `join` creates and `serve` runs (decision 110).

pub(crate) mod command;
pub(crate) mod config;
pub(crate) mod consent;
pub(crate) mod first_start;
pub(crate) mod folder;
pub(crate) mod init;
pub(crate) mod keys;
pub(crate) mod one_run;
mod parse;
pub(crate) mod ports;
mod program;
pub(crate) mod sections;
mod serve;
pub(crate) mod site;
pub(crate) mod succession;
