//! What the audit log keeps of the requests of `governance.proto`.

use model::audit::event::Term;
use model::command::signed::Act;
use proto::convert::governance::Governing;
use proto::v1;

use super::{Asked, number, stated};

/// The lines of a change's statement. An invalid request has none; its event has the error.
fn described(request: &dyn Governing) -> Vec<Term> {
    let Ok(change) = request.change() else { return Vec::new() };
    let act = Act::describe(&change);
    stated(act.lines().lines().filter_map(|line| line.split_once(": ")).map(|(field, value)| (field, value.into())))
}

macro_rules! described {
    ($($request:ident),+) => {
        $(impl Asked for v1::$request {
            fn terms(&self) -> Vec<Term> {
                described(self)
            }
        })+
    };
}

described!(PutRegisterRequest, WithdrawRegisterRequest, LoadAgenciesRequest);
described!(RecordPersonnelRequest, AcknowledgeNoticeRequest, TakeTestRequest);

asked! {
    ListRegisterRequest(it) => ["section" = it.section.clone(), "agency" = it.agency.clone(), "item" = it.name.clone()],
    GetPersonnelRequest(it) => ["user" = it.user.clone(), "list" = "personnel".into(), "before" = number(it.before)],
    GetTrainingRequest(it) => ["list" = "training".into(), "before" = number(it.before)],
}
