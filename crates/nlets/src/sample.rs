//! Checks a partner's sample reply, whose query is not known.

use crate::confirmation::Confirmation;
use crate::error::{Error, invalid};
use crate::message::{BYTES_MAX, Header};
use crate::query::Query;
use crate::rap_sheet;
use crate::reply::{self, nics};
use crate::sender::Sender;
use crate::text::{content, descendants, field, words};

/// Says how a reply or a bare rap sheet would be read, or why it would not count as checked. The reply is taken to be
/// about the query that its header and its fields name.
pub fn check_sample(sender: &Sender, sample: &[u8]) -> Result<String, Error> {
    let root = xml::parse(sample, BYTES_MAX)?;
    if root.name != "NLETS" && !rap_sheet::find(&root).is_empty() {
        return Ok("a rap sheet".into());
    }
    let Header { key, from, to, control } = Header::read(&root)?;
    let known = ["SWQ", "DQ", "RQ", "IVQ", "IQ", "FQ", "YQ"].into_iter().find(|it| it.replace('Q', "R") == key);
    let key = known.ok_or(invalid("MessageKeyCodeText", "must be SWR, DR, RR, IVR, IR, FR or YR"))?;
    let header = Header { key: key.into(), from: to, to: from, control };
    let data = header.reply(&root)?.1;
    if key == "YQ" {
        let request = Confirmation { header, nic: nics(data).pop().unwrap_or_default(), xml: String::new() };
        let decision = request.decision(&root)?.map(|it| if it.confirmed { "a confirmation" } else { "a denial" });
        return Ok(decision.unwrap_or("a confirmation that is still pending").into());
    }
    let (text, mut echoes) = (content(data), Vec::new());
    for code in ["NAM", "DOB", "OLN", "OLS", "LIC", "LIS", "VIN", "SID"] {
        echoes.extend(field(&text, code).first().map(|value| words(&format!("{code} {value}"))));
    }
    for number in descendants(data).into_iter().filter_map(|it| it.value("IdentificationID")).take(16) {
        echoes.extend(["LIC", "VIN", "OLN"].map(|code| vec![code.to_string(), words(&number).concat()]));
    }
    let reading = reply::read(&Query { header, subject: 0, echoes, xml: String::new() }, &root, &sender.valid)?;
    match (reading.doubt, reading.records.first()) {
        (Some(doubt), _) => Err(doubt),
        (None, Some(record)) => Ok(format!("a record of the category {}", record.category.code())),
        (None, None) => Ok("no record".into()),
    }
}
