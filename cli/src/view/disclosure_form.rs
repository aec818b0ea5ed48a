//! An entry of the accounting as DHS Form 191.

use batch::answer::AuditRef;
use client::v1;
use serde::Serialize;

use super::disclosure::Entry;

#[derive(Serialize)]
pub struct Form {
    entry: Entry,
    copies: [&'static str; 3],
    printed_at: String,
    audit: Option<AuditRef>,
}

impl Form {
    pub fn new(entry: Entry, printout: v1::CopyResponse) -> Self {
        let copies = ["Component", "Requester", "Privacy Office"];
        Self { entry, copies, printed_at: printout.at, audit: printout.audit.map(AuditRef::from) }
    }

    pub fn to_text(&self) -> String {
        let it = &self.entry;
        let boxes = [
            ("Type of inquiry", Some(&it.inquiry)),
            ("Person concerned", Some(&it.subject)),
            ("Requester", it.to.name.as_ref()),
            ("Agency", Some(&it.to.agency)),
            ("Address", it.to.address.as_ref()),
            ("Disclosed by", it.given_by.as_ref()),
            ("Purpose", Some(&it.purpose)),
            ("System of records", Some(&it.system)),
            ("Component", Some(&it.component)),
            ("Description", Some(&it.nature)),
            ("Condition", Some(&it.condition)),
            ("Reference", it.reference.as_ref()),
            ("Date", Some(&it.disclosed_at)),
            ("Receipt", Some(&it.receipt)),
            ("Printed", Some(&self.printed_at)),
        ];
        let line = |(label, value): (&str, Option<&String>)| {
            format!("  {label:<18} {}\n", super::continued(21, value.map_or("Not stated", String::as_str)))
        };
        let body = boxes.map(line).concat();
        let sheet =
            |copy| format!("Privacy Act disclosure record (DHS Form 191): {copy} copy\nFor official use only\n{body}");
        self.copies.map(sheet).join("\n")
    }
}
