//! Grants of single lists (decision 161). A memorandum for the class `OWNER/list:SOURCE` opens the level 1 lookouts and
//! travel documents that the owner has from that source, to grantees who lack the rest of their dataset.

use crate::base::ids::{AgencyId, SourceList};
use crate::records::labels::ClassId;
use crate::records::record::{AccessLevel, RecordHeader, RecordKind};

/// Stands between the owner and the source in the name of a class.
const MARK: &str = "/list:";

/// The class of those who may read one of an owner's lists.
pub fn class(owner: &str, source: &str) -> ClassId {
    ClassId(format!("{owner}{MARK}{source}"))
}

/// Whether a class stands for a list.
pub fn is_list(class: &ClassId) -> bool {
    class.0.contains(MARK)
}

/// The source that a class stands for, if it is one of this owner's.
pub(super) fn source_of<'a>(class: &'a ClassId, owner: &AgencyId) -> Option<&'a str> {
    class.0.strip_prefix(owner.as_str())?.strip_prefix(MARK)
}

/// Whether the grant of a list covers records of this kind.
pub fn covers(kind: RecordKind) -> bool {
    matches!(kind, RecordKind::Lookout | RecordKind::TravelDocument | RecordKind::EnhancedDocument)
}

/// The list whose grant covers a record, if any.
pub fn of(header: &RecordHeader) -> Option<&SourceList> {
    let source = header.source.as_ref().filter(|_| covers(header.kind) && header.level == AccessLevel::One)?;
    Some(&source.list)
}
