//! API keys. The portal generates a key and shows it once; the cluster gets only its digest.

use client::rpc::api_keys;
use client::source_ids::KEY_SUFFIX;
use client::v1;
use model::access::api_key::{digest_of, generate};
use model::base::ids::to_hex;
use serde_json::json;

use crate::web::{Cx, Reply};

const FORM: &str = "agreements/key_form.html";
const PURPOSE: &str = "api key";

pub async fn list(cx: Cx) -> Reply {
    let request = v1::ListApiKeysRequest { page_token: cx.form().get("after").into() };
    cx.page("agreements/keys.html", cx.send(api_keys::LIST, request).await?)
}

/// The key is generated now, because the form is posted twice: before and after it is signed.
pub async fn form(cx: Cx) -> Reply {
    let sealed = cx.seal(PURPOSE, &generate(&*cx.portal.settings.entropy))?;
    cx.page(FORM, json!({ "sealed": sealed, "in_a_year": cx.now().years_later(1).day().map(|day| day.to_string()) }))
}

pub async fn issue(cx: Cx) -> Reply {
    let form = cx.form();
    let mut key: String = cx.unseal(PURPOSE, form.get("sealed"))?;
    key.extend((!form.get("source_ids").is_empty()).then_some(KEY_SUFFIX));
    let request = v1::IssueApiKeyRequest {
        request_id: String::new(),
        sha256: to_hex(&digest_of(&key)),
        agency: form.get("agency").into(),
        system: form.get("system").into(),
        purpose: form.get("purpose").into(),
        expires: form.get("expires").into(),
    };
    match cx.send(api_keys::ISSUE, request).await {
        Ok(_) => cx.page("agreements/key.html", json!({ "key": key, "public_url": cx.portal.settings.public_url })),
        Err(error) => cx.page_with_error(FORM, json!({ "sealed": form.get("sealed") }), error),
    }
}

pub async fn revoke(cx: Cx) -> Reply {
    let request = v1::RevokeApiKeyRequest { sha256: cx.form().get("sha256").into(), ..Default::default() };
    cx.send(api_keys::REVOKE, request).await?;
    cx.done("/agreements/keys", "The key is revoked.")
}
