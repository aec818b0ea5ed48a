//! Management reports, with exact counts, and the lane's view of the same crossings.

mod bulk;
mod cases;
mod history;
mod month;
mod site;
mod traffic;
mod trends;
