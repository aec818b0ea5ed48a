//! The request for a new account.

use client::rpc::users;
use client::v1;
use model::base::ids::UserId;
use model::crypto::certificate::CertificateName;
use serde_json::json;

use super::input::{codes, in_form};
use super::path_of;
use crate::web::{Cx, Reply};

const TEMPLATE: &str = "accounts/request.html";

pub async fn form(cx: Cx) -> Reply {
    cx.page(TEMPLATE, json!({ "form_lists": { "datasets": ["tecs"] } }))
}

pub async fn submit(cx: Cx) -> Reply {
    request(&cx).await.or_else(|error| cx.page_with_error(TEMPLATE, json!({}), in_form(error)))
}

async fn request(cx: &Cx) -> Reply {
    let form = cx.form();
    let user = form.get("user");
    let certificate = CertificateName::user(cx.portal.settings.cluster, UserId::new(user)?).to_string();
    let request = v1::RequestUserRequest {
        request_id: String::new(),
        user: user.into(),
        agency: form.get("agency").into(),
        category: form.get("category").into(),
        control_officer: form.get("control_officer").into(),
        supervisors: codes(form.get("supervisors")),
        stations: codes(form.get("stations")),
        datasets: form.strings("datasets"),
        certificates: Vec::from_iter((form.get("certificate") == "yes").then_some(certificate)),
        personal: Some(v1::Personal {
            name: form.get("name").into(),
            birth_date: form.get("birth_date").into(),
            contact: form.get("contact").into(),
            badge: form.get("badge").into(),
            ..Default::default()
        }),
    };
    cx.send(users::REQUEST, request).await?;
    cx.done(&path_of(user), "The account is requested.")
}
