//! INTERPOL's public notices. The service offers no file, so a crawl writes one, which is imported like any other list.

mod crawl;
mod notice;
mod search;

use std::fmt;

use serde_json::Value;

pub use crawl::{Album, Crawl, Picture, crawl};
pub(super) use notice::open;

/// The maximum size of a reply.
pub const REPLY_BYTES_MAX: u64 = 1 << 20;
const PATH: &str = "/notices/v1/";

/// Gets the body at a URL, or the cause of a failure.
type Fetch<'a> = dyn FnMut(&str) -> Result<Vec<u8>, String> + 'a;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Red,
    Yellow,
    Un,
}

impl Kind {
    pub(super) fn source(self) -> &'static str {
        match self {
            Self::Red => "interpol-red",
            Self::Yellow => "interpol-yellow",
            Self::Un => "interpol-un",
        }
    }

    /// How the file of a crawl begins.
    fn signature(self) -> String {
        format!(r#"{{"crawl":"{}""#, self.source())
    }

    pub(super) fn of_file(head: &[u8]) -> Option<Self> {
        [Self::Red, Self::Yellow, Self::Un].into_iter().find(|kind| head.starts_with(kind.signature().as_bytes()))
    }
}

/// The notices of one kind on one server.
#[derive(Debug, Clone)]
pub struct Service {
    kind: Kind,
    url: String,
    /// What every link must begin with.
    root: String,
}

impl Service {
    /// None unless the URL is that of a search for notices.
    pub fn at(url: &str) -> Option<Self> {
        let url = url.trim_end_matches('/');
        let (origin, kind) = url.split_once(PATH)?;
        let kind = match kind {
            "red" => Kind::Red,
            "yellow" => Kind::Yellow,
            "un" => Kind::Un,
            _ => return None,
        };
        Some(Self { kind, url: url.to_string(), root: format!("{origin}{PATH}") })
    }

    /// The target of an object's link, which must be on the same server.
    fn link(&self, object: &Value, name: &str) -> Result<String, Gap> {
        let is_plain = |path: &str| {
            path.len() <= 200 && path.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"/-_".contains(&byte))
        };
        let href = object["_links"][name]["href"].as_str();
        href.filter(|href| href.strip_prefix(&self.root).is_some_and(is_plain)).map(str::to_string).ok_or(Gap::Link)
    }
}

/// Why a crawl may lack notices. It never quotes a reply.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Gap {
    Request(String),
    Reply,
    Link,
    Limit,
    Changed,
    Count { found: usize, total: usize },
}

impl fmt::Display for Gap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Request(cause) => f.write_str(cause),
            Self::Reply => f.write_str("a reply is not in the published form"),
            Self::Link => f.write_str("a link is missing or leads outside the source's URL, and was not followed"),
            Self::Limit => f.write_str("the limit on queries, notices or bytes was reached"),
            Self::Changed => f.write_str("the notices changed during the search"),
            Self::Count { found, total } => write!(f, "the search found {found} notices, the server reports {total}"),
        }
    }
}

impl std::error::Error for Gap {}

/// Gets a JSON object.
fn object(fetch: &mut Fetch<'_>, url: &str) -> Result<Value, Gap> {
    let body = fetch(url).map_err(Gap::Request)?;
    let json = body.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&body);
    serde_json::from_slice::<Value>(json).ok().filter(Value::is_object).ok_or(Gap::Reply)
}
