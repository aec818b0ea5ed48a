//! Asks the holder of a record whether it still stands (YQ), and reads the reply (YR).

use xml::Node;

use crate::error::{Error, invalid};
use crate::message::{BYTES_MAX, Header, element, wrap};
use crate::query::Subject;
use crate::rap_sheet::outline;
use crate::reply::{is_nic, nics};
use crate::sender::{Sender, is_ori};
use crate::text::{tag, values};

/// One request for confirmation.
#[derive(Debug, Clone)]
pub struct Confirmation {
    pub(crate) header: Header,
    pub(crate) nic: String,
    pub(crate) xml: String,
}

/// What the holder decided.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Decision {
    pub confirmed: bool,
    /// The ORI that replied.
    pub by: String,
    pub remarks: String,
}

impl Confirmation {
    /// `reference` and `holder` are those of a [`crate::Record`]. `id` is unique to the request.
    pub fn new(
        sender: &Sender,
        id: &str,
        (reference, holder): (&str, &str),
        subject: &Subject,
        requester: &str,
        is_urgent: bool,
    ) -> Result<Self, Error> {
        let (nic, case) = reference.split_once(':').unwrap_or((reference, ""));
        if !is_nic(nic) || !is_ori(holder) {
            return Err(invalid("the hit", "has no single NCIC number and holder, so Nlets cannot confirm it"));
        }
        // Nlets refuses details of another kind than the record's.
        let (kind, term) = if !subject.name.is_empty() {
            ("WP", subject.persons()?.swap_remove(0))
        } else if subject.plate.is_empty() {
            ("SV", subject.vin()?)
        } else {
            ("SV", subject.plate()?.1)
        };
        let request = element("n2:QueryRequestSequenceNumber", "1")
            + &element("n2:QueryRequestCategoryCode", kind)
            + &element("n2:QueryRequestPriorityCode", if is_urgent { "U" } else { "R" });
        let phone = "nc:OrganizationPrimaryContactInformation/nc:ContactTelephoneNumber/nc:FullTelephoneNumber/\
                     nc:TelephoneNumberFullID";
        let data = [
            wrap("n2:QueryRequestActivity", &request),
            element("nc:Incident/nc:ActivityIdentification/nc:IdentificationID", case),
            wrap(
                "n2:RequestingAgency",
                &(element("nc:OrganizationName", &sender.agency) + &element(phone, &sender.phone)),
            ),
            element("n2:Requester/nc:PersonName/nc:PersonFullName", requester),
            element("n2:NCICIdentification/nc:IdentificationID", nic),
            term.xml(),
        ];
        let header = Header { key: "YQ".into(), from: sender.ori.clone(), to: holder.into(), control: tag(id) };
        Ok(Self { xml: header.write(&data.concat()), header, nic: nic.into() })
    }

    pub fn xml(&self) -> &str {
        &self.xml
    }

    /// None while the holder is still looking.
    pub fn read(&self, reply: &[u8]) -> Result<Option<Decision>, Error> {
        self.decision(&xml::parse(reply, BYTES_MAX)?)
    }

    pub(crate) fn decision(&self, root: &Node) -> Result<Option<Decision>, Error> {
        let (by, data) = self.header.reply(root)?;
        if nics(data) != [self.nic.as_str()] {
            return Err(invalid("NIC", "must be the number of the record in question, and no other"));
        }
        let statuses = values(data, "CON", |name| name.contains("ConfirmationStatus"));
        let confirmed = match Vec::from_iter(statuses.iter().map(String::as_str))[..] {
            ["Y" | "E"] => true,
            ["N"] => false,
            ["P"] => return Ok(None),
            _ => return Err(invalid("CON", "must be one of Y, E, N and P")),
        };
        Ok(Some(Decision { confirmed, by, remarks: outline(data) }))
    }
}
