//! Management reports, with exact counts.

mod bulk;
mod cases;
mod month;
mod site;
mod traffic;
