//! What a node demands of an ID token besides its standard claims: assurance, and a fresh authentication.
//!
//! The browser can change every parameter of a request to a provider, so no rule relies on one. Each rule reads the
//! signed token, or the [`Challenge`] that the token's nonce commits to.

use std::collections::BTreeMap;
use std::fmt;

use serde::Deserialize;
use sha2::{Digest, Sha256};

use crate::access::id_token::{Claims, Provider, SKEW_MS, TokenError};
use crate::access::session::Handle;
use crate::base::caller::Caller;
use crate::base::ids::{RequestId, UserId};
use crate::base::time::UnixMillis;

/// How long a user may spend at the provider.
pub const CHALLENGE_MS: u64 = 10 * 60 * 1_000;
/// The authentication time of a session whose provider proves none. It is never recent.
const NEVER: UnixMillis = UnixMillis(0);
const RANDOM_CHARS_MIN: usize = 32;

/// Values by the name of their claim.
pub type ClaimValues = BTreeMap<String, Vec<String>>;

/// When users must authenticate again at a provider.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Freshness {
    /// At every sign-in, unlock and confirmation.
    Always,
    /// As `Always`, except that a browser's first sign-in may reuse the provider's session. This is how portals of
    /// earlier releases behave.
    #[default]
    OnDemand,
    /// The provider does not say when the user authenticated. Its sessions cannot be unlocked, and never count as recent.
    Unproven,
}

/// The rules for one provider's tokens.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Rules {
    pub freshness: Freshness,
    /// How far in the past the provider sets `iat`.
    pub backdated_ms: u64,
    /// Each of these claims must hold one of its values.
    pub required: ClaimValues,
}

/// Why the browser was sent to the provider.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Step {
    SignIn,
    /// A sign-in in a browser that has had a session.
    SignInAgain,
    /// An unlock, or a confirmation before a privileged action.
    Confirm,
}

impl Step {
    const ALL: [Self; 3] = [Self::SignIn, Self::SignInAgain, Self::Confirm];

    fn code(self) -> &'static str {
        match self {
            Self::SignIn => "sign-in",
            Self::SignInAgain => "sign-in-again",
            Self::Confirm => "confirm",
        }
    }

    /// Whether the user must authenticate after the step has begun.
    pub fn needs_authentication(self, freshness: Freshness) -> bool {
        freshness == Freshness::Always || (freshness == Freshness::OnDemand && self != Self::SignIn)
    }
}

/// One visit to a provider. Its text is the secret behind the nonce, so the provider's signature covers it.
#[derive(Clone, PartialEq, Eq)]
pub struct Challenge {
    pub step: Step,
    pub begun: UnixMillis,
    pub random: String,
}

impl fmt::Display for Challenge {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}.{}", self.step.code(), self.begun.0, self.random)
    }
}

impl Challenge {
    /// None for the secrets of earlier portals, which are only random.
    fn parse(secret: &str) -> Option<Self> {
        let (step, rest) = secret.split_once('.')?;
        let (begun, random) = rest.split_once('.').filter(|(_, random)| random.len() >= RANDOM_CHARS_MIN)?;
        let step = Step::ALL.into_iter().find(|it| it.code() == step)?;
        Some(Self { step, begun: UnixMillis(begun.parse().ok()?), random: random.into() })
    }

    /// The request id and handle of the session that this challenge opens. A token that is sent again therefore counts as
    /// a retry: it opens no second session, and does not revive one that has ended.
    fn session(&self, user: &UserId) -> (RequestId, Handle) {
        let derive =
            |what: &str| -> [u8; 32] { Sha256::digest(format!("portcullis/sso/{what}/1 {user} {self}")).into() };
        let mut random = [0; 16];
        random.copy_from_slice(&derive("request")[..16]);
        (RequestId::new(self.begun, random), derive("handle"))
    }
}

/// Why a token opens or unlocks no session.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SignInError {
    #[error(transparent)]
    Token(#[from] TokenError),
    #[error("the ID token's {claim} claim is missing or not acceptable: it must hold one of {}", .accepted.join(", "))]
    Required { claim: String, accepted: Vec<String> },
    #[error("the sign-in has expired, or the portal's clock differs from the node's: try again")]
    Expired,
    #[error("the identity provider did not ask for your credentials again")]
    NotFresh,
    #[error("this identity provider does not prove when you authenticated, so it cannot unlock or confirm a session")]
    Unproven,
    #[error("this identity provider's settings need a newer portal")]
    OldPortal,
}

/// A token whose signature is valid.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Verified {
    pub provider: Provider,
    pub rules: Rules,
    pub claims: Claims,
    /// What the token holds in the claims that the rules require.
    pub held: ClaimValues,
}

/// A token that may open a session.
pub struct SignIn {
    pub authenticated: UnixMillis,
    /// The request id and session handle to use. None if the portal is of an earlier release and sent no [`Challenge`].
    pub session: Option<(RequestId, Handle)>,
}

impl Verified {
    /// Checks a token that is to open a session.
    pub fn sign_in(&self, caller: &Caller, secret: &str, now: UnixMillis) -> Result<SignIn, SignInError> {
        let challenge = Challenge::parse(secret);
        if challenge.as_ref().is_some_and(|it| it.step == Step::Confirm) {
            return Err(TokenError::Claim("nonce").into());
        }
        let authenticated = self.check(caller, secret, challenge.as_ref(), now)?;
        Ok(SignIn { authenticated, session: challenge.map(|it| it.session(&caller.user)) })
    }

    /// Checks a token that is to unlock or confirm a session, and returns when the user authenticated.
    pub fn confirm(&self, caller: &Caller, secret: &str, now: UnixMillis) -> Result<UnixMillis, SignInError> {
        let challenge = Challenge::parse(secret);
        if challenge.as_ref().is_some_and(|it| it.step != Step::Confirm) {
            return Err(TokenError::Claim("nonce").into());
        }
        if self.rules.freshness == Freshness::Unproven {
            return Err(SignInError::Unproven);
        }
        self.check(caller, secret, challenge.as_ref(), now)
    }

    fn check(
        &self,
        caller: &Caller,
        secret: &str,
        challenge: Option<&Challenge>,
        now: UnixMillis,
    ) -> Result<UnixMillis, SignInError> {
        let Self { provider, rules, claims, held } = self;
        let Some(challenge) = challenge else {
            // A portal of an earlier release cannot read a providers file that sets any of these rules.
            if *rules != Rules::default() {
                return Err(SignInError::OldPortal);
            }
            claims.check(provider, caller, secret, now)?;
            return Ok(claims.authenticated);
        };
        let is_unproven = rules.freshness == Freshness::Unproven;
        // Undo the provider's backdating of `iat`, but never move it past `now`, in case the provider stops backdating.
        let issued = claims.issued.after(rules.backdated_ms).min(now.max(claims.issued));
        let authenticated = if is_unproven { now } else { claims.authenticated };
        Claims { issued, authenticated, ..claims.clone() }.check(provider, caller, secret, now)?;
        if now.since(challenge.begun) >= CHALLENGE_MS || challenge.begun.since(now) > SKEW_MS {
            return Err(SignInError::Expired);
        }
        for (claim, accepted) in &rules.required {
            if !held.get(claim).is_some_and(|values| values.iter().any(|value| accepted.contains(value))) {
                return Err(SignInError::Required { claim: claim.clone(), accepted: accepted.clone() });
            }
        }
        if challenge.step.needs_authentication(rules.freshness) && challenge.begun.since(authenticated) > SKEW_MS {
            return Err(SignInError::NotFresh);
        }
        Ok(if is_unproven { NEVER } else { authenticated })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::access::id_token::nonce_of;
    use crate::access::session::FACTOR_FRESH_MS;
    use crate::command::testing::caller;

    const NOW: UnixMillis = UnixMillis(1_800_000_000_000);
    const MINUTE: u64 = 60_000;

    fn secret(step: Step, begun: UnixMillis) -> String {
        Challenge { step, begun, random: "7".repeat(64) }.to_string()
    }

    /// A token that was issued just now, to a user who has just authenticated.
    fn token(secret: &str, rules: Rules) -> Verified {
        let provider = Provider {
            name: "CBP".into(),
            issuer: "https://id.example".into(),
            client_id: "portal".into(),
            agency: "CBP".into(),
            acr: Vec::new(),
            user_claim: None,
            scopes: Vec::new(),
            client_secret_file: None,
        };
        let claims = Claims {
            user: "officer".into(),
            audience: vec!["portal".into()],
            nonce: nonce_of(secret),
            acr: String::new(),
            issued: NOW,
            expires: NOW.after(60 * MINUTE),
            authenticated: NOW,
        };
        Verified { provider, rules, claims, held: ClaimValues::new() }
    }

    fn with(freshness: Freshness) -> Rules {
        Rules { freshness, ..Rules::default() }
    }

    fn sign_in(token: &Verified, secret: &str, now: UnixMillis) -> Result<UnixMillis, SignInError> {
        token.sign_in(&caller(), secret, now).map(|it| it.authenticated)
    }

    fn values(claims: &[(&str, &str)]) -> ClaimValues {
        claims.iter().map(|(claim, all)| (claim.to_string(), all.split(' ').map(Into::into).collect())).collect()
    }

    #[test]
    fn a_backdated_token_is_usable_for_no_longer_than_any_other() {
        let (secret, too_old) = (secret(Step::SignIn, NOW), Err(SignInError::Token(TokenError::Claim("iat"))));
        let mut token = token(&secret, Rules { backdated_ms: 5 * MINUTE, ..Rules::default() });
        assert_eq!(sign_in(&token, &secret, NOW), Ok(NOW), "a token that is not backdated");
        token.claims.issued = NOW.after(2 * MINUTE);
        assert_eq!(sign_in(&token, &secret, NOW), too_old);
        token.claims.issued = NOW.before(5 * MINUTE);
        assert_eq!(sign_in(&token, &secret, NOW.after(FACTOR_FRESH_MS - 1)), Ok(NOW));
        assert_eq!(sign_in(&token, &secret, NOW.after(FACTOR_FRESH_MS)), too_old);
        token.rules = Rules::default();
        assert_eq!(sign_in(&token, &secret, NOW), too_old);
    }

    #[test]
    fn a_token_that_is_sent_again_names_the_same_session() {
        let session = |secret: &str, now| {
            token(secret, Rules::default()).sign_in(&caller(), secret, now).expect("accepted").session.expect("derived")
        };
        let (one, other) = (secret(Step::SignIn, NOW), secret(Step::SignIn, NOW.before(1)));
        let (request, handle) = session(&one, NOW);
        assert_eq!(session(&one, NOW.after(MINUTE)), (request, handle));
        assert_eq!(request.time(), NOW);
        assert_ne!(session(&other, NOW).1, handle);
        let of_another = Challenge::parse(&one).expect("parses").session(&UserId::new("boss").expect("code"));
        assert_ne!(of_another.1, handle);
    }

    #[test]
    fn the_providers_cookie_is_enough_only_for_a_first_sign_in_on_demand() {
        for freshness in [Freshness::Always, Freshness::OnDemand] {
            for step in Step::ALL {
                let secret = secret(step, NOW);
                let check = |authenticated| {
                    let mut token = token(&secret, with(freshness));
                    token.claims.authenticated = authenticated;
                    match step {
                        Step::Confirm => token.confirm(&caller(), &secret, NOW),
                        _ => sign_in(&token, &secret, NOW),
                    }
                };
                let earlier = NOW.before(SKEW_MS + 1);
                let may_reuse = (freshness, step) == (Freshness::OnDemand, Step::SignIn);
                assert_eq!(check(earlier), if may_reuse { Ok(earlier) } else { Err(SignInError::NotFresh) });
                assert_eq!(check(NOW.before(SKEW_MS)), Ok(NOW.before(SKEW_MS)));
                assert_eq!(check(UnixMillis(0)), Err(TokenError::Claim("auth_time").into()));
            }
        }
    }

    #[test]
    fn a_challenge_cannot_be_changed_used_late_or_used_for_another_step() {
        let nonce = Err(SignInError::Token(TokenError::Claim("nonce")));
        let (again, confirm) = (secret(Step::SignInAgain, NOW), secret(Step::Confirm, NOW));
        for changed in [secret(Step::SignIn, NOW), secret(Step::SignInAgain, NOW.before(MINUTE)), "7".repeat(64)] {
            assert_eq!(sign_in(&token(&again, Rules::default()), &changed, NOW), nonce);
        }
        assert_eq!(token(&again, Rules::default()).confirm(&caller(), &again, NOW), nonce);
        assert_eq!(sign_in(&token(&confirm, Rules::default()), &confirm, NOW), nonce);
        for begun in [NOW.before(CHALLENGE_MS), NOW.after(SKEW_MS + 1)] {
            let secret = secret(Step::SignIn, begun);
            assert_eq!(sign_in(&token(&secret, Rules::default()), &secret, NOW), Err(SignInError::Expired));
        }
    }

    #[test]
    fn a_provider_that_proves_no_time_gives_a_session_that_is_never_recent() {
        let (first, confirm) = (secret(Step::SignInAgain, NOW), secret(Step::Confirm, NOW));
        let mut signed = token(&first, with(Freshness::Unproven));
        assert_eq!(sign_in(&signed, &first, NOW), Ok(NEVER), "an auth_time is ignored");
        signed.claims.authenticated = UnixMillis(0);
        assert_eq!(sign_in(&signed, &first, NOW), Ok(NEVER));
        let confirmed = token(&confirm, with(Freshness::Unproven)).confirm(&caller(), &confirm, NOW);
        assert_eq!(confirmed, Err(SignInError::Unproven));
    }

    #[test]
    fn every_required_claim_must_hold_an_accepted_value() {
        let secret = secret(Step::SignIn, NOW);
        let refused = |held: &[(&str, &str)]| {
            let rules = Rules { required: values(&[("amr", "fido hwk"), ("tid", "ours")]), ..Rules::default() };
            match sign_in(&Verified { held: values(held), ..token(&secret, rules) }, &secret, NOW) {
                Err(SignInError::Required { claim, .. }) => Some(claim),
                other => other.map(|_| None).expect("no other error"),
            }
        };
        assert_eq!(refused(&[("amr", "mfa hwk"), ("tid", "ours")]), None);
        assert_eq!(refused(&[("amr", "pwd mfa"), ("tid", "ours")]).as_deref(), Some("amr"));
        assert_eq!(refused(&[("amr", "fido"), ("tid", "theirs")]).as_deref(), Some("tid"));
        assert_eq!(refused(&[("amr", "fido")]).as_deref(), Some("tid"));
    }

    #[test]
    fn an_earlier_portal_keeps_its_rules_and_cannot_evade_new_ones() {
        let (secret, earlier) = ("7".repeat(64), NOW.before(60 * MINUTE));
        let mut token = token(&secret, Rules::default());
        token.claims.authenticated = earlier;
        assert_eq!(sign_in(&token, &secret, NOW), Ok(earlier));
        token.rules.required = values(&[("amr", "mfa")]);
        assert_eq!(sign_in(&token, &secret, NOW), Err(SignInError::OldPortal));
        token.rules = with(Freshness::Always);
        assert_eq!(sign_in(&token, &secret, NOW), Err(SignInError::OldPortal));
    }
}
