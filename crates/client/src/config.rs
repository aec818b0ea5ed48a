//! The client's configuration and its validation.

use std::time::Duration;

use model::audit::note::SignerKey;
use model::base::error::Invalid;
use model::base::ids::check_code;
use model::base::limits::{DEADLINE_DEFAULT_MS, DEADLINE_MAX_MS};
use proto::metadata;
use tonic::metadata::{Ascii, MetadataValue};

/// The cluster's endpoints, the caller's identity, and timeouts.
#[derive(Debug, Clone)]
pub struct Config {
    /// `host:port` of every node that may be called.
    pub endpoints: Vec<String>,
    pub user: String,
    pub agency: String,
    pub port: String,
    pub purpose: String,
    /// Hex SHA-256 of the banner that the user has read and acknowledges at each log-on. Without it, no session is
    /// started automatically.
    pub acknowledges: Option<String>,
    /// The key that signs requests which grant privileges. Without it, the user cannot grant any where signatures are
    /// required.
    pub signing_key: Option<SignerKey>,
    /// Timeout of a whole call, including retries.
    pub deadline: Duration,
    /// Timeout of one query attempt, which limits the cost of a dead node.
    pub attempt: Duration,
    /// Timeout of one write attempt. It is longer, because a retry would only find the first attempt's entry in the
    /// log.
    pub attempt_write: Duration,
    /// Connection timeout.
    pub connect: Duration,
    /// The initial and maximum delay between rounds over all endpoints.
    pub backoff: (Duration, Duration),
}

impl Config {
    /// A configuration with the default timeouts.
    pub fn new(endpoints: Vec<String>, user: &str, agency: &str, port: &str, purpose: &str) -> Self {
        Self {
            endpoints,
            user: user.to_string(),
            agency: agency.to_string(),
            port: port.to_string(),
            purpose: purpose.to_string(),
            acknowledges: None,
            signing_key: None,
            deadline: Duration::from_millis(DEADLINE_DEFAULT_MS),
            attempt: Duration::from_secs(2),
            attempt_write: Duration::from_secs(3),
            connect: Duration::from_secs(1),
            backoff: (Duration::from_millis(25), Duration::from_millis(400)),
        }
    }

    pub(crate) fn validate(&self) -> Result<Identity, ConfigError> {
        if self.endpoints.is_empty() {
            return Err(ConfigError::NoEndpoints);
        }
        if self.deadline.is_zero() || self.deadline > Duration::from_millis(DEADLINE_MAX_MS) {
            return Err(ConfigError::Deadline(self.deadline));
        }
        let code = |field: &'static str, text: &str| {
            check_code(field, text)?;
            text.parse::<MetadataValue<Ascii>>()
                .map_err(|_| ConfigError::Invalid(Invalid::new(field, "is not a valid header value".into())))
        };
        Ok(vec![
            (metadata::USER, code("user", &self.user)?),
            (metadata::AGENCY, code("agency", &self.agency)?),
            (metadata::PORT, code("port", &self.port)?),
            (metadata::PURPOSE, code("purpose", &self.purpose)?),
        ])
    }
}

/// The headers that identify the caller in each request.
pub(crate) type Identity = Vec<(&'static str, MetadataValue<Ascii>)>;

/// Why a configuration is refused.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    #[error("no endpoint is given; name at least one node as host:port")]
    NoEndpoints,
    #[error("`{0}` is not an endpoint; use host:port")]
    Endpoint(String),
    #[error("a deadline of {0:?} is not between 0 and {DEADLINE_MAX_MS} ms")]
    Deadline(Duration),
    #[error(transparent)]
    Invalid(#[from] Invalid),
}
