//! Sessions by OpenID Connect. The portal runs the code flow; the node trusts only the token.

use model::access::id_token::TokenError;
use model::access::session::{LogOnPath, digest_of};
use model::access::single_sign_on::{SignIn, SignInError, Verified};
use model::audit::event::EventKind;
use model::audit::merkle::Hash;
use model::base::error::{Invalid, Refusal, RefusalCode};
use model::base::ids::to_hex;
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

fn refused(error: SignInError) -> ApiError {
    match error {
        SignInError::Token(error) => ApiError::IdToken(error),
        other => Refusal::new(RefusalCode::LogOnRefused, other.to_string()).into(),
    }
}

impl SessionService {
    /// The token, if its signature is valid, and the portal that the session is bound to.
    async fn verify_token(
        &self,
        admitted: &Admitted,
        request: &message::SingleSignOnRequest,
    ) -> Result<(Verified, Hash), ApiError> {
        let portal = admitted.connection().filter(|_| admitted.is_of_portal_user());
        let portal = portal.ok_or_else(|| Invalid::new("id_token", "is accepted only from a portal".into()))?;
        let verifier = self.id_tokens.clone().ok_or(ApiError::IdToken(TokenError::Issuer))?;
        let (agency, token) = (admitted.caller.agency.clone(), request.id_token.clone());
        let verified = self.work.run(move || verifier.verify_with_rules(agency.as_str(), &token)).await;
        Ok((verified.unwrap_or(Err(TokenError::Signature)).map_err(ApiError::IdToken)?, portal))
    }

    async fn sso_log_on(
        &self,
        admitted: &Admitted,
        request: message::SingleSignOnRequest,
    ) -> Reply<message::LogOnResponse> {
        let (id, banner) = (request_id(&request.request_id)?, digest_from("banner_sha256", &request.banner_sha256)?);
        let (token, portal) = self.verify_token(admitted, &request).await?;
        let SignIn { authenticated, session } =
            token.sign_in(&admitted.caller, &request.nonce_secret, admitted.at).map_err(refused)?;
        let (random, body) = self.new_session(admitted);
        let (id, handle) = session.unwrap_or((id, random));
        let body = message::LogOnResponse { session: to_hex(&handle), ..body };
        let session = self.session_command(admitted, id, handle, LogOnPath::SingleSignOn, portal, banner)?;
        let command = Command::BeginSingleSignOn(BeginSingleSignOn { session, authenticated });
        self.begin_session(admitted, id, command, body).await
    }

    async fn sso_prove(
        &self,
        admitted: &Admitted,
        request: message::SingleSignOnRequest,
    ) -> Reply<message::ChangeResponse> {
        let handle = digest_of(admitted.handle().ok_or(ApiError::NoSession)?);
        let (token, portal) = self.verify_token(admitted, &request).await?;
        let authenticated = token.confirm(&admitted.caller, &request.nonce_secret, admitted.at).map_err(refused)?;
        let prove = |event| {
            Command::ProveSingleSignOn(ProveSingleSignOn { handle, certificate: Some(portal), authenticated, event })
        };
        self.writer.change_privileges(PROVE, admitted, &request.request_id, prove).await
    }
}
