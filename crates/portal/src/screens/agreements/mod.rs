//! What other agencies and their systems may see: agreements, memoranda and API keys.

mod agencies;
mod agreement;
mod keys;
mod memoranda;

use model::access::function::Function::{
    self, AgencyAdministration, AgreementApprove, AgreementDraft, AgreementReview, MemorandumAccept, UserView,
};

use crate::web::Routes;

pub fn routes(routes: Routes) -> Routes {
    routes
        .get("/agreements", &[UserView], agencies::list)
        .get("/agreements/agency", &[AgencyAdministration], agencies::form)
        .post("/agreements/agency", &[AgencyAdministration], agencies::save)
        .get("/agreements/agencies/{agency}", &[UserView], agencies::show)
        .post("/agreements/agencies/{agency}", &[AgreementReview, AgreementApprove], agreement::advance)
        .get("/agreements/agencies/{agency}/draft", &[AgreementDraft], agreement::form)
        .post("/agreements/agencies/{agency}/draft", &[AgreementDraft], agreement::draft)
        .get("/agreements/memoranda", &[UserView], memoranda::list)
        .post("/agreements/memoranda", &[MemorandumAccept, AgreementDraft], memoranda::advance)
        .get("/agreements/memoranda/new", &[AgreementDraft], memoranda::form)
        .post("/agreements/memoranda/new", &[AgreementDraft], memoranda::draft)
        .get("/agreements/keys", &[AgreementApprove], keys::list)
        .post("/agreements/keys", &[AgreementApprove], keys::revoke)
        .get("/agreements/keys/new", &[AgreementApprove], keys::form)
        .post("/agreements/keys/new", &[AgreementApprove], keys::issue)
}

const ROWS: u32 = 100;

fn function_codes() -> Vec<&'static str> {
    Function::ALL.iter().map(|function| function.code()).collect()
}
