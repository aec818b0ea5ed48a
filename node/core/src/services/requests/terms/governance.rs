//! What the audit log keeps of the requests of `governance.proto`.

use model::audit::event::Term;
use model::command::signed::Act;
use proto::convert::governance::Governing;

use crate::services::requests::terms::stated;

/// The lines of a change's statement. An invalid request has none; its event has the error.
pub fn described(request: &dyn Governing) -> Vec<Term> {
    let Ok(change) = request.change() else { return Vec::new() };
    let act = Act::describe(&change);
    stated(act.lines().lines().filter_map(|line| line.split_once(": ")).map(|(field, value)| (field, value.into())))
}
