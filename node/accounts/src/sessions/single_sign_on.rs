//! Sessions by OpenID Connect. The portal runs the code flow; the node trusts only the token.

use model::access::id_token::TokenError;
use model::access::session::{LogOnPath, digest_of};
use model::audit::event::EventKind;
use model::audit::merkle::Hash;
use model::base::error::Invalid;
use model::base::time::UnixMillis;
use model::command::Command;
use model::command::people::single_sign_on::{BeginSingleSignOn, ProveSingleSignOn};
use node_core::gate::{Admitted, Need};
use node_core::rpcs;
use node_core::runtime::error::ApiError;
use node_core::services::requests::{Call, request_id};
use node_core::services::writing::handlers::Reply;
use proto::convert::api_keys::digest_from;
use proto::v1 as message;

use crate::sessions::SessionService;

rpcs! { single_sign_on_server::SingleSignOn for SessionService, |service, admitted, call, it| {
    log_on: Call { name: "sso_log_on", kind: EventKind::LogOn, need: Need::Identity },
        audit ["banner_sha256" = it.banner_sha256.clone(), "path" = LogOnPath::SingleSignOn.to_string()]
        => service.sso_log_on(admitted, it).await;
    prove as PROVE: Call { name: "sso_prove", kind: EventKind::SessionProve, need: Need::Identity },
        audit ["banner_sha256" = it.banner_sha256.clone(), "path" = LogOnPath::SingleSignOn.to_string()]
        => service.sso_prove(admitted, it).await;
} }

impl SessionService {
    /// When the caller authenticated, and the portal that the session is bound to.
    async fn verify_token(
        &self,
        admitted: &Admitted,
        request: &message::SingleSignOnRequest,
    ) -> Result<(UnixMillis, Hash), ApiError> {
        let portal = admitted.connection().filter(|_| admitted.is_of_portal_user());
        let portal = portal.ok_or_else(|| Invalid::new("id_token", "is accepted only from a portal".into()))?;
        let verifier = self.id_tokens.clone().ok_or(ApiError::IdToken(TokenError::Issuer))?;
        let (agency, token) = (admitted.caller.agency.clone(), request.id_token.clone());
        let verified = self.work.run(move || verifier.verify(agency.as_str(), &token)).await;
        let (provider, claims) = verified.unwrap_or(Err(TokenError::Signature)).map_err(ApiError::IdToken)?;
        claims.check(&provider, &admitted.caller, &request.nonce_secret, admitted.at).map_err(ApiError::IdToken)?;
        Ok((claims.authenticated, portal))
    }

    async fn sso_log_on(
        &self,
        admitted: &Admitted,
        request: message::SingleSignOnRequest,
    ) -> Reply<message::LogOnResponse> {
        let (id, banner) = (request_id(&request.request_id)?, digest_from("banner_sha256", &request.banner_sha256)?);
        let (authenticated, portal) = self.verify_token(admitted, &request).await?;
        let (handle, body) = self.new_session(admitted);
        let session = self.session_command(admitted, id, (handle, LogOnPath::SingleSignOn, portal, banner))?;
        let command = Command::BeginSingleSignOn(BeginSingleSignOn { session, authenticated });
        self.begin_session(admitted, id, command, body).await
    }

    async fn sso_prove(
        &self,
        admitted: &Admitted,
        request: message::SingleSignOnRequest,
    ) -> Reply<message::ChangeResponse> {
        let handle = digest_of(admitted.handle().ok_or(ApiError::NoSession)?);
        let (authenticated, portal) = self.verify_token(admitted, &request).await?;
        let prove = |event| {
            Command::ProveSingleSignOn(ProveSingleSignOn { handle, certificate: Some(portal), authenticated, event })
        };
        self.writer.change_powers(PROVE, admitted, &request.request_id, prove).await
    }
}
