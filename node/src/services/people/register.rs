//! Lists and changes the register.

use model::access::governance::{Control, Entry, Item, Section};
use model::audit::event::EventKind;
use model::base::error::Invalid;
use model::command::Command;
use model::command::governance::{Change, Govern};
use model::storage::tables::REGISTER;
use proto::convert::governance::{Governing, section};
use proto::convert::governance_to::entry_to;
use proto::v1 as message;
use proto::v1::register_item::Item as Given;

use super::result_of;
use crate::gate::{Admitted, Need};
use crate::services::handlers::Reply;
use crate::services::v1::register_server::{list, put, withdraw};
use crate::services::{Api, Call, page_size};

fn writing(name: &'static str, section: Option<Section>) -> Call {
    // A request without a section is refused as invalid, which must not count as a denial.
    Call { name, kind: EventKind::RegisterWrite, need: section.map_or(Need::Session, |it| Need::Function(it.writer())) }
}

fn loading() -> Call {
    writing("register_load_agencies", Some(Section::Agencies))
}

fn section_of(request: &message::PutRegisterRequest) -> Option<Section> {
    Some(match request.item.as_ref()?.item.as_ref()? {
        Given::Controls(_) => Section::Controls,
        Given::Position(_) => Section::Positions,
        Given::Course(_) => Section::Courses,
        Given::Agency(_) => Section::Agencies,
        Given::Charter(_) => Section::Charters,
        Given::Matter(_) => Section::Matters,
        Given::Transfer(_) => Section::Transfers,
    })
}

impl Api {
    pub(super) async fn govern(
        &self,
        call: Call,
        admitted: &Admitted,
        request_id: &str,
        change: Change,
    ) -> Reply<message::ChangeResponse> {
        if matches!(&change, Change::Put((Item::Controls(on), _)) if on.contains(&Control::CreateByRole)) {
            self.refuse_direct_grants(admitted).await?;
        }
        self.change_powers(call, admitted, request_id, |event| Command::Govern(Govern { change, event })).await
    }

    async fn put_agencies(
        &self,
        admitted: &Admitted,
        request: message::LoadAgenciesRequest,
    ) -> Reply<message::ChangeResponse> {
        self.govern(loading(), admitted, &request.request_id, request.change()?).await
    }

    async fn list_register(
        &self,
        call: Call,
        admitted: &Admitted,
        request: message::ListRegisterRequest,
    ) -> Reply<message::ListRegisterResponse> {
        let number = section(&request.section)?.number();
        let after = match request.page_token.strip_prefix('@').and_then(|token| token.split_once(' ')) {
            Some((agency, name)) => Some((number, agency.to_string(), name.to_string())),
            None if request.page_token.is_empty() => None,
            None => return Err(Invalid::new("page_token", "is not a token from this list".into()).into()),
        };
        let reader = self.reader(call, admitted).await?;
        self.directory(admitted, |_| Ok(())).await?;
        let shows = |entry: &Entry| {
            let key = entry.item.key();
            key.agency.as_ref().is_none_or(|agency| reader.viewer().sees_own_of(agency))
                && (request.agency.is_empty() || request.agency == key.row().1)
                && (request.name.is_empty() || request.name == key.name)
        };
        let (entries, next) = self.seen_rows(
            admitted,
            (after, page_size(request.page_size)?),
            |state, after, limit| REGISTER.under(state.0, &(number,)).after(after.cloned()).page(limit),
            |entry| entry.item.key().row(),
            shows,
        )?;
        let results = entries.iter().map(|entry| result_of(entry.item.key().object(), entry.version)).collect();
        let body = message::ListRegisterResponse {
            entries: entries.into_iter().map(entry_to).collect(),
            next_page_token: next.map(|(_, agency, name)| format!("@{agency} {name}")).unwrap_or_default(),
            audit: None,
        };
        self.release_powers(call, admitted, body, results).await
    }
}

serve! {
    register_server::Register {
        load_agencies: loading() => put_agencies,
    }

    async fn list(&self, request: list::Takes) -> list::Gives {
        let need = section(&request.get_ref().section).map_or(Need::Session, |it| Need::Function(it.reader()));
        let call = Call { name: "register_list", kind: EventKind::PowersView, need };
        self.serve(call, request, async |admitted, it| self.list_register(call, admitted, it).await).await
    }

    async fn put(&self, request: put::Takes) -> put::Gives {
        let call = writing("register_put", section_of(request.get_ref()));
        self.serve(call, request, async |by, it| self.govern(call, by, &it.request_id, it.change()?).await).await
    }

    async fn withdraw(&self, request: withdraw::Takes) -> withdraw::Gives {
        let call = writing("register_withdraw", section(&request.get_ref().section).ok());
        self.serve(call, request, async |by, it| self.govern(call, by, &it.request_id, it.change()?).await).await
    }
}
