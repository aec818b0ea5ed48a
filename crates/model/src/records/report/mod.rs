//! Management reports (F26): what each one counts. They add up past records, and score nobody (F8).

mod count;
mod figure;
mod kind;
mod query;
mod sheet;
pub mod tally;

pub use self::figure::{Counts, Figure};
pub use self::kind::{Grouping, ReportKind};
pub use self::query::Query;
pub use self::sheet::{Sheet, Table};
