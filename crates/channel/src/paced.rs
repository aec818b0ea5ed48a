//! Many small downloads from one server, at a pace that it can bear.

use std::io::Read;
use std::path::Path;
use std::time::Duration;

use ureq::Agent;
use ureq::http::header::{AUTHORIZATION, RETRY_AFTER};
use ureq::http::{HeaderValue, StatusCode, Uri};

use crate::download::{ATTEMPTS, DownloadError, FIRST_PAUSE, PAUSE_MAX, Token, agent, uses_tls};

const PACE: Duration = Duration::from_millis(250);
const DURATION_MAX: Duration = Duration::from_secs(120);
/// The number of failed downloads in a row after which the server is left alone.
const FAILURES_MAX: u32 = 5;

#[derive(Debug, thiserror::Error)]
pub enum PacedError {
    #[error(transparent)]
    Download(#[from] DownloadError),
    #[error("a reply is larger than {0} bytes")]
    TooLarge(u64),
    #[error("a link leads to another server")]
    OtherServer,
    #[error("the server was not asked again after earlier failures")]
    GivenUp,
}

/// A client of one server. It blocks, and follows no redirect.
pub struct Paced {
    agent: Agent,
    server: Uri,
    token: Option<HeaderValue>,
    pace: Duration,
    failures: u32,
}

impl Paced {
    /// A client of the server of `url`. Plain HTTP, which is for loopback only, is not paced.
    pub fn new(user_agent: &str, url: &str, authorities: &Path, tokens: &[Token]) -> Result<Self, DownloadError> {
        let server = url.parse::<Uri>().map_err(|_| DownloadError::Url)?;
        let token = tokens.iter().find(|token| token.is_for(&server)).map(|token| token.header.clone());
        let pace = if uses_tls(url)? { PACE } else { Duration::ZERO };
        Ok(Self { agent: agent(user_agent, url, authorities)?, server, token, pace, failures: 0 })
    }

    /// Gets a body, with retries. Once the server refuses us or keeps failing, every later call fails without a request.
    pub fn get(&mut self, url: &str, bytes_max: u64) -> Result<Vec<u8>, PacedError> {
        let uri = url.parse::<Uri>().map_err(|_| DownloadError::Url)?;
        if (uri.scheme(), uri.authority()) != (self.server.scheme(), self.server.authority()) {
            return Err(PacedError::OtherServer);
        }
        if self.failures >= FAILURES_MAX {
            return Err(PacedError::GivenUp);
        }
        let (mut pause, mut attempts) = (self.pace, 0);
        loop {
            std::thread::sleep(pause);
            let error = match self.attempt(url, bytes_max + 1) {
                Ok(body) => {
                    self.failures = 0;
                    return if body.len() as u64 > bytes_max { Err(PacedError::TooLarge(bytes_max)) } else { Ok(body) };
                }
                Err(error) => error,
            };
            let (status, asked) = match &error {
                DownloadError::Status { status, retry_after } => (Some(status.as_u16()), *retry_after),
                _ => (None, None),
            };
            pause = asked.unwrap_or(FIRST_PAUSE * 4_u32.pow(attempts)).max(self.pace);
            attempts += 1;
            if !matches!(status, None | Some(408 | 429 | 500..)) || attempts == ATTEMPTS || pause > PAUSE_MAX {
                // The next request would come sooner than the server has asked.
                let is_refused = matches!(status, Some(401 | 403 | 429)) || asked.is_some_and(|it| it > self.pace);
                self.failures = if is_refused { FAILURES_MAX } else { self.failures + 1 };
                return Err(error.into());
            }
        }
    }

    /// Reads up to `bytes` of a body.
    fn attempt(&self, url: &str, bytes: u64) -> Result<Vec<u8>, DownloadError> {
        let request = self.agent.get(url).config().max_redirects(0).timeout_global(Some(DURATION_MAX)).build();
        let request = self.token.iter().fold(request, |request, token| request.header(AUTHORIZATION, token));
        let (head, body) = request.call().map_err(ureq::Error::into_io)?.into_parts();
        if head.status != StatusCode::OK {
            let seconds = head.headers.get(RETRY_AFTER).and_then(|value| value.to_str().ok()?.parse::<u64>().ok());
            return Err(DownloadError::Status { status: head.status, retry_after: seconds.map(Duration::from_secs) });
        }
        let mut content = Vec::new();
        body.into_reader().take(bytes).read_to_end(&mut content)?;
        Ok(content)
    }
}
