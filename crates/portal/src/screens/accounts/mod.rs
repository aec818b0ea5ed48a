//! Accounts, from request to closure.

mod account;
mod add;
mod change;
pub(super) mod input;
mod list;
mod personnel;
mod register;
mod request;
mod steps;
pub(super) mod team;
mod training;

use model::access::function::Function::{UserRequest, UserView};

use crate::web::Routes;

pub fn routes(routes: Routes) -> Routes {
    training::routes(register::routes(add::routes(routes)))
        .get("/accounts", &[UserView], list::show)
        .get("/accounts/new/request", &[UserRequest], request::form)
        .post("/accounts/new/request", &[UserRequest], request::submit)
        .get("/accounts/{user}", &[UserView], account::show)
        .get("/accounts/{user}/{step}", &[UserView], change::form)
        .post("/accounts/{user}/{step}", &[UserView], change::submit)
}

fn path_of(user: &str) -> String {
    format!("/accounts/{}", input::encoded(user))
}
