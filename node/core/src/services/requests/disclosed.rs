//! The accounting of disclosures (R25). Entries are derived from the records that an answer's audit event names, so new
//! kinds of answers are covered automatically. Showing a hit only in the minimal form, which needs no grant, is not a
//! disclosure.

use std::collections::BTreeMap;

use model::access::admit::Hidden;
use model::audit::disclosure::entry::GIVEN_BY_SYSTEM;
use model::audit::disclosure::rule::{accounted, is_of_a_person, nature};
use model::audit::disclosure::{Basis, Condition, DisclosedRecord, Disclosure, Inquiry, Origin, Recipient};
use model::audit::event::{EventHeader, EventKind, EventPayload};
use model::base::ids::{GroupId, RecordId};

use crate::gate::{Admitted, Authorised};
use crate::runtime::error::ApiError;
use crate::services::requests::Requests;
use crate::services::requests::shown::Fetched;

impl Requests {
    /// The accounting entries for an answer. None if it shows no personal record or is exempt.
    pub async fn disclosed(
        &self,
        admitted: &Admitted,
        (header, payload): (&EventHeader, &EventPayload),
        fetched: &Fetched,
    ) -> Result<Option<Disclosure>, ApiError> {
        // Without authentication, which is allowed only on loopback, there is no recipient.
        let Some(on) = admitted.authorised.as_ref().filter(|_| shows_records(payload)) else { return Ok(None) };
        // The department's own reads of the accounting add no entries. Otherwise each page that is listed would make
        // the list longer.
        if header.kind() == Some(EventKind::DisclosureView) && !on.known.agency.external {
            return Ok(None);
        }
        let Some(condition) = self.condition_for(on)? else { return Ok(None) };
        // The newest shown version of each record; 0 means the current one.
        let mut shown: BTreeMap<RecordId, u64> = BTreeMap::new();
        for (id, version) in payload.records() {
            let newest = shown.entry(id).or_default();
            *newest = version.max(*newest);
        }
        let mut records = Vec::new();
        for (id, version) in shown {
            records.extend(self.disclosed_record(admitted, id, version, fetched).await?);
        }
        if records.is_empty() {
            return Ok(None);
        }
        Ok(Some(Disclosure {
            origin: Origin::Automatic.number(),
            inquiry: Inquiry::Online.number(),
            at_ms: admitted.at.0,
            to: self.recipient(admitted, on)?,
            given_by: GIVEN_BY_SYSTEM.to_string(),
            purpose: admitted.caller.purpose.to_string(),
            nature: nature(header.kind()).to_string(),
            basis: Basis::new(condition, agreements(admitted, on, condition)),
            records,
        }))
    }

    /// Whether releasing an answer looks at the records that it shows. If not, they need not be kept for it.
    pub(crate) fn reads_shown_records(&self, admitted: &Admitted, payload: &EventPayload) -> bool {
        let is_accounted = |on: &Authorised| !matches!(self.condition_for(on), Ok(None));
        shows_records(payload)
            && (admitted.needs_step_up_for_level_four() || admitted.authorised.as_ref().is_some_and(is_accounted))
    }

    /// The condition under which records are disclosed to a caller. None if that needs no accounting.
    fn condition_for(&self, on: &Authorised) -> Result<Option<Condition>, ApiError> {
        let directory = self.groups.get(GroupId::Directory)?;
        let cached = &self.accounts_for_everybody;
        let everybody = || cached.read(directory, |state| state.0.accounts_for_everybody()).map(|it| *it);
        Ok(accounted(on.known.agency.external, everybody)?)
    }

    /// A personal record as shown to the caller. None for other records, or if only its action on primary is shown.
    async fn disclosed_record(
        &self,
        admitted: &Admitted,
        id: RecordId,
        version: u64,
        fetched: &Fetched,
    ) -> Result<Option<DisclosedRecord>, ApiError> {
        let found = self.record_of_answer(id, version, fetched).await?;
        let Some(record) = found.filter(|record| is_of_a_person(&record.header)) else { return Ok(None) };
        let Ok(record) = admitted.visibility.admit(Hidden::new(record)) else { return Ok(None) };
        Ok(Some(DisclosedRecord::new(&record.get().header, &self.records.display_name(record.get())?)))
    }

    /// The recipient: a user by account, or a system by name.
    fn recipient(&self, admitted: &Admitted, on: &Authorised) -> Result<Recipient, ApiError> {
        let caller = &admitted.caller;
        let account = self.groups.get(GroupId::Directory)?.read(|state| state.profile(&caller.user))?;
        let account = account.filter(|account| on.session.is_some() && account.agency == caller.agency);
        let personal = account.map(|account| self.records.decrypt_personal(&account)).transpose()?;
        let (name, contact) = personal.map_or((None, None), |personal| (Some(personal.name), personal.contact));
        Ok(Recipient {
            name: name.unwrap_or_else(|| caller.user.to_string()),
            agency: caller.agency.to_string(),
            address: contact.unwrap_or_else(|| on.known.agency.name.clone()),
        })
    }
}

fn shows_records(payload: &EventPayload) -> bool {
    payload.records().next().is_some()
}

/// The agreements under which an external recipient is shown records.
fn agreements(admitted: &Admitted, on: &Authorised, condition: Condition) -> String {
    match on.function {
        Some(function) if condition == Condition::RoutineUse => on.known.agreed(function, admitted.at).join(", "),
        _ => String::new(),
    }
}
