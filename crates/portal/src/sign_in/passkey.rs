//! Signs in and re-authenticates with a passkey. The portal only relays: a node issues the challenge and verifies the answer.
//!
//! A form is posted twice: first with `passkey=ask`, and then from the prompt's page with the device's response.

use client::rpc::passkeys;
use client::v1;
use model::access::passkey::Site;
use serde_json::{Value, json};

use super::{banner_digest, begin, lock, resume, typed};
use crate::web::{Cx, Error, Reply, Session};

/// Where passkeys work for a portal with this public URL. Browsers refuse them at an IP address.
pub fn site_of(public_url: &str) -> Option<Site> {
    let local = ["http://127.0.0.1", "http://[::1]"].into_iter().find_map(|it| public_url.strip_prefix(it));
    Site::of(&local.map_or_else(|| public_url.to_string(), |port| format!("http://localhost{port}")))
}

/// The portal's origin. It is never taken from a request, whose headers the sender chooses.
pub fn origin(cx: &Cx) -> Result<String, Error> {
    let site = cx.portal.passkey_site.as_ref();
    let site = site.ok_or_else(|| Error::invalid("passkey", "does not work at this portal, which has no host name"))?;
    Ok(site.origin.clone())
}

/// Whether the form holds the device's response.
pub fn is_answered(cx: &Cx) -> bool {
    !cx.form().get("client_data").is_empty()
}

/// The page that asks the device, and then posts its response with the `kept_fields` of this form.
pub fn prompt(cx: &Cx, answer: &v1::PasskeyOptionsResponse, kept_fields: &[&str], mut values: Value) -> Reply {
    let fields = Vec::from_iter(kept_fields.iter().map(|name| (*name, cx.form().get(name))));
    values["options"] = json!(answer.options);
    values["fields"] = json!(fields);
    cx.page("sign_in/passkey.html", values)
}

async fn challenge(cx: &Cx, session: Session) -> Result<v1::PasskeyOptionsResponse, Error> {
    cx.send_as(Ok(session), passkeys::CHALLENGE, v1::PasskeyOptionsRequest { origin: origin(cx)? }).await
}

fn assertion(cx: &Cx) -> Result<v1::PasskeyRequest, Error> {
    let form = cx.form();
    Ok(v1::PasskeyRequest {
        origin: origin(cx)?,
        credential_id: form.get("credential_id").into(),
        client_data: form.get("client_data").into(),
        authenticator_data: form.get("authenticator_data").into(),
        signature: form.get("signature").into(),
        user_handle: form.get("user_handle").into(),
        ..Default::default()
    })
}

pub(super) async fn sign_in(cx: &Cx, next: &str) -> Reply {
    if !is_answered(cx) {
        let answer = challenge(cx, typed(cx)).await?;
        let kept_fields = ["port", "agency", "user", "consent", "next"];
        return prompt(cx, &answer, &kept_fields, json!({ "me": null, "cancel": "/sign-in" }));
    }
    let request = v1::PasskeyRequest { banner_sha256: banner_digest(cx), ..assertion(cx)? };
    begin(cx, typed(cx), passkeys::LOG_ON, request).await?;
    resume::resume(cx, next)
}

pub(super) async fn unlock(cx: &Cx, next: &str) -> Reply {
    if !is_answered(cx) {
        let answer = challenge(cx, cx.session()?).await?;
        return prompt(cx, &answer, &["next"], json!({ "cancel": "/" }));
    }
    let request = assertion(cx)?;
    lock::after_reauthentication(cx, cx.send(passkeys::PROVE, request).await, next)
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_portal_on_loopback_offers_passkeys_as_localhost_and_none_does_at_another_ip_address() {
        let origin = |url: &str| super::site_of(url).map(|site| site.origin);
        assert_eq!(origin("http://127.0.0.1:8080").as_deref(), Some("http://localhost:8080"));
        assert_eq!(origin("https://portal.example.gov").as_deref(), Some("https://portal.example.gov"));
        assert_eq!([origin("https://10.0.0.5:7003"), origin("http://127.0.0.15:8080")], [None, None]);
    }
}
