//! OpenID Connect providers: discovery, signing keys and token signatures. Calls block.

mod accounts;
#[doc(hidden)]
pub mod assertion;
#[doc(hidden)]
pub mod file;

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use jsonwebtoken::jwk::Jwk;
use jsonwebtoken::{Algorithm, DecodingKey, Validation};
use model::access::id_token::{Claims, Provider, TokenError, TokenVerifier};
use model::access::single_sign_on::Verified;
use model::base::time::UnixMillis;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use ureq::http::{Request, Response};

use self::file::{Dialect, File};
use crate::download::{USER_AGENT, agent, uses_tls};
use crate::files::FileError;

const TIMEOUT: Duration = Duration::from_secs(5);
const BODY_BYTES_MAX: u64 = 256 << 10;
const TOKEN_BYTES_MAX: usize = 16 << 10;
/// How long a key that a provider has withdrawn may still be accepted.
const CACHE_AGE_MAX: Duration = Duration::from_secs(600);
/// The minimum time between fetches, however many bad tokens arrive.
const REFETCH_PAUSE: Duration = Duration::from_secs(5);
/// Asymmetric algorithms only, so that a public key cannot serve as a shared secret.
const ALGORITHMS: [Algorithm; 7] = [
    Algorithm::RS256,
    Algorithm::RS384,
    Algorithm::RS512,
    Algorithm::PS256,
    Algorithm::ES256,
    Algorithm::ES384,
    Algorithm::EdDSA,
];

/// Why the providers file is refused.
#[derive(Debug, thiserror::Error)]
#[error("{}: {reason}", path.display())]
pub struct ProvidersError {
    path: PathBuf,
    reason: String,
}

/// What a provider publishes.
#[derive(Deserialize)]
pub struct Metadata {
    issuer: String,
    pub authorization_endpoint: String,
    pub token_endpoint: String,
    jwks_uri: String,
    /// Absent if the provider offers no logout, or only an insecure one.
    #[doc(hidden)]
    pub end_session_endpoint: Option<String>,
    #[serde(skip)]
    keys: Vec<Jwk>,
}

type Fetched = Result<Arc<Metadata>, TokenError>;

/// The providers file, with a cache of what each provider publishes.
#[derive(Default, Deserialize)]
#[serde(try_from = "File")]
pub struct Providers {
    providers: Vec<Provider>,
    /// The settings of each provider, in the same order.
    dialects: Vec<Dialect>,
    /// The CAs of the providers' servers; the system's if absent.
    ca_file: Option<PathBuf>,
    cache: Vec<Mutex<Option<(Instant, Fetched)>>>,
}

impl TryFrom<File> for Providers {
    type Error = String;

    fn try_from(file: File) -> Result<Self, String> {
        Self::of_file(file, Path::new(""))
    }
}

fn read_text(path: &Path) -> Result<String, String> {
    let bytes = crate::files::read(path).map_err(|error| match error {
        FileError::File { reason, .. } => reason,
        other => other.to_string(),
    })?;
    let text = std::str::from_utf8(&bytes).map_err(|_| "is not UTF-8; save it as UTF-8")?;
    Ok(text.trim_start_matches('\u{feff}').into())
}

fn unavailable(reason: impl ToString) -> TokenError {
    TokenError::Unavailable(reason.to_string())
}

impl Providers {
    /// Reads the providers file. No provider is contacted until someone signs in.
    pub fn read(path: &Path) -> Result<Self, ProvidersError> {
        let folder = path.parent().unwrap_or(Path::new(""));
        let providers = read_text(path).and_then(|text| Self::of_file(File::parse(&text)?, folder));
        providers.map_err(|reason| ProvidersError { path: path.into(), reason })
    }

    fn of_file(file: File, folder: &Path) -> Result<Self, String> {
        let ca_file = file.ca_file.as_ref().map(|it| folder.join(it));
        let (providers, dialects) = file.providers(folder)?;
        for (at, dialect) in dialects.iter().enumerate() {
            if let Some(path) = &dialect.accounts_file {
                accounts::read(path).map_err(|error| format!("providers[{at}].{error}"))?;
            }
        }
        Ok(Self { cache: providers.iter().map(|_| Mutex::default()).collect(), providers, dialects, ca_file })
    }

    /// Checks the private keys, which only a portal needs.
    #[doc(hidden)]
    pub fn check_keys(&self) -> Result<(), String> {
        for (at, dialect) in self.dialects.iter().enumerate() {
            if let Some(path) = &dialect.private_key_file {
                assertion::sign(path, "", "", "", UnixMillis(0)).map_err(|error| format!("providers[{at}].{error}"))?;
            }
        }
        Ok(())
    }

    /// The provider with a name, and its index.
    #[doc(hidden)]
    pub fn named(&self, name: &str) -> Option<(usize, &Provider, &Dialect)> {
        self.entries().find(|(_, provider, _)| provider.name == name)
    }

    fn entries(&self) -> impl Iterator<Item = (usize, &Provider, &Dialect)> {
        self.providers.iter().zip(&self.dialects).enumerate().map(|(at, (provider, dialect))| (at, provider, dialect))
    }

    /// The providers, in the order of the file.
    pub fn all(&self) -> &[Provider] {
        &self.providers
    }

    /// Sends a request to a provider, without following redirects.
    pub fn send(&self, request: Request<impl ureq::AsSendBody>) -> Result<Response<Vec<u8>>, TokenError> {
        let authorities = self.ca_file.as_deref().unwrap_or(Path::new("/etc/ssl/certs/ca-certificates.crt"));
        let agent = agent(USER_AGENT, &request.uri().to_string(), authorities).map_err(unavailable)?;
        let request = agent.configure_request(request).max_redirects(0).timeout_global(Some(TIMEOUT)).build();
        let (head, mut body) = agent.run(request).map_err(unavailable)?.into_parts();
        Ok(Response::from_parts(head, body.with_config().limit(BODY_BYTES_MAX).read_to_vec().map_err(unavailable)?))
    }

    fn get<T: DeserializeOwned>(&self, url: &str) -> Result<T, TokenError> {
        let response = self.send(Request::get(url).body(()).map_err(unavailable)?)?;
        if !response.status().is_success() {
            return Err(unavailable(format!("{url} answered {}", response.status())));
        }
        serde_json::from_slice(response.body()).map_err(|error| unavailable(format!("{url}: {error}")))
    }

    fn fetch(&self, issuer: &str) -> Fetched {
        let mut metadata: Metadata =
            self.get(&format!("{}/.well-known/openid-configuration", issuer.trim_end_matches('/')))?;
        let urls = [&metadata.authorization_endpoint, &metadata.token_endpoint, &metadata.jwks_uri];
        let is_insecure = |url: &str| uses_tls(url).ok() != uses_tls(issuer).ok();
        if metadata.issuer != issuer {
            return Err(unavailable(format!("issuer: its discovery document names {:?} instead", metadata.issuer)));
        }
        if urls.iter().any(|url| is_insecure(url)) {
            return Err(unavailable("its discovery document names an insecure endpoint"));
        }
        metadata.end_session_endpoint.take_if(|url| is_insecure(url));
        // A provider may also publish kinds of key that are not used here.
        let set: Value = self.get(&metadata.jwks_uri)?;
        metadata.keys =
            set["keys"].as_array().into_iter().flatten().filter_map(|key| Jwk::deserialize(key).ok()).collect();
        Ok(Arc::new(metadata))
    }

    /// What the provider at an index publishes.
    pub fn metadata(&self, at: usize) -> Fetched {
        self.cached(at, CACHE_AGE_MAX)
    }

    fn cached(&self, at: usize, age_max: Duration) -> Fetched {
        let (provider, cache) = self.providers.get(at).zip(self.cache.get(at)).ok_or(TokenError::Issuer)?;
        let mut cache = cache.lock().unwrap_or_else(PoisonError::into_inner);
        cache.take_if(|(since, fetched)| since.elapsed() > if fetched.is_ok() { age_max } else { REFETCH_PAUSE });
        let fetch = || {
            let fetched = self.fetch(&provider.issuer);
            (Instant::now(), fetched)
        };
        cache.get_or_insert_with(fetch).1.clone()
    }
}

fn unverified(token: &str) -> Result<Value, TokenError> {
    let claims = (token.len() <= TOKEN_BYTES_MAX).then(|| jsonwebtoken::dangerous::insecure_decode(token).ok());
    claims.flatten().map(|data| data.claims).ok_or(TokenError::Signature)
}

/// The account that a token claims to be for. Nothing is verified.
pub fn claimed_user(provider: &Provider, token: &str) -> Result<String, TokenError> {
    Ok(claims_of(provider, &unverified(token)?).user)
}

/// A claim of a token, if it is text. Nothing is verified.
#[doc(hidden)]
pub fn unverified_claim(token: &str, claim: &str) -> Option<String> {
    unverified(token).ok()?[claim].as_str().map(Into::into)
}

impl Dialect {
    /// The account of the user whom the provider knows by an ID. The accounts file is read each time, so that a new
    /// line needs no restart.
    pub fn account(&self, id: &str) -> Result<Option<String>, TokenError> {
        match &self.accounts_file {
            Some(path) => Ok(accounts::read(path).map_err(unavailable)?.remove(id)),
            None => Ok(Some(id.into())),
        }
    }
}

/// The values of a claim, which may be one or a list.
fn values_of(claim: &Value) -> Vec<String> {
    match claim {
        Value::Null => Vec::new(),
        Value::String(text) => vec![text.clone()],
        Value::Array(all) => all.iter().flat_map(values_of).collect(),
        other => vec![other.to_string()],
    }
}

fn claims_of(provider: &Provider, claims: &Value) -> Claims {
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let time = |name: &str| UnixMillis((claims[name].as_f64().unwrap_or_default() * 1000.0) as u64);
    Claims {
        user: text(&claims[provider.user_claim.as_deref().unwrap_or("sub")]),
        audience: claims["aud"]
            .as_array()
            .map_or_else(|| vec![text(&claims["aud"])], |all| all.iter().map(text).collect()),
        nonce: text(&claims["nonce"]),
        acr: text(&claims["acr"]),
        issued: time("iat"),
        expires: time("exp"),
        authenticated: time("auth_time"),
    }
}

/// The claims of a token that one of the keys signed.
fn signed_by(keys: &[Jwk], token: &str) -> Option<Value> {
    let header = jsonwebtoken::decode_header(token).ok().filter(|header| ALGORITHMS.contains(&header.alg))?;
    // `Claims::check` checks the claims, by the node's clock.
    let mut only_signature = Validation::new(header.alg);
    (only_signature.validate_exp, only_signature.validate_aud) = (false, false);
    let mut keys = keys.iter().filter(|key| header.kid.is_none() || key.common.key_id == header.kid);
    keys.find_map(|key| {
        Some(jsonwebtoken::decode(token, &DecodingKey::from_jwk(key).ok()?, &only_signature).ok()?.claims)
    })
}

impl TokenVerifier for Providers {
    fn verify(&self, agency: &str, token: &str) -> Result<(Provider, Claims), TokenError> {
        self.verify_with_rules(agency, token).map(|it| (it.provider, it.claims))
    }

    fn verify_with_rules(&self, agency: &str, token: &str) -> Result<Verified, TokenError> {
        let claimed = unverified(token)?;
        let found = self.entries().find(|(_, it, _)| it.agency == agency && claimed["iss"] == it.issuer);
        let (at, provider, dialect) = found.ok_or(TokenError::Issuer)?;
        // The second pass finds a key that the provider has just introduced.
        for age_max in [CACHE_AGE_MAX, REFETCH_PAUSE] {
            if let Some(signed) = signed_by(&self.cached(at, age_max)?.keys, token) {
                let (mut claims, rules) = (claims_of(provider, &signed), dialect.rules.clone());
                claims.user = dialect.account(&claims.user)?.ok_or(TokenError::Claim("user"))?;
                let held = rules.required.keys().map(|claim| (claim.clone(), values_of(&signed[claim]))).collect();
                return Ok(Verified { provider: provider.clone(), rules, claims, held });
            }
        }
        Err(TokenError::Signature)
    }
}
