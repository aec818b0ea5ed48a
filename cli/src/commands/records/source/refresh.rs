//! `source refresh`: downloads each source that has a URL, imports it if it changed, and records the result.

use std::collections::BTreeSet;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::time::Instant;

use channel::download::{DownloadError, Token, USER_AGENT, download_as, uses_tls};
use channel::paced::Paced;
use cli_base::error::CliError;
use client::v1;
use lists::interpol::{self, Crawl, Gap, REPLY_BYTES_MAX, Service};
use lists::{Format, ReadOptions};
use model::access::function::Function;
use model::base::error::RefusalCode;
use model::base::ids::SourceList;
use model::base::time::UnixMillis;
use model::records::source::{TEXT_BYTES_MAX, Validator};
use model::records::travel_document::feed_of;
use serde::Serialize;

use super::photographs::{Gallery, Photographs};
use crate::commands::records::document;
use crate::commands::records::import::{self, Guards, Summary};
use crate::context::Globals;

const TOKEN_BYTES_MAX: u64 = 16 << 10;
const USER_AGENT_BYTES_MAX: usize = 256;
/// How long an import is left alone once a slow one has been superseded.
const SLOW_IMPORT_SECONDS: u64 = 24 * 60 * 60;
/// Under `serve`, the least time between two crawls of a source, which take thousands of requests each.
const CRAWL_SECONDS: u64 = 12 * 60 * 60;
const SYSTEM_AUTHORITIES: &str = "/etc/ssl/certs/ca-certificates.crt";

/// Flags of `source refresh`.
#[derive(Debug, clap::Args)]
#[group(skip)]
pub struct Args {
    /// The sources [default: all that have a URL]
    pub sources: Vec<String>,
    /// Download and import even if the server reports no change.
    #[arg(long)]
    pub force: bool,
    /// Remove missing entries even if rows were rejected.
    #[arg(long)]
    pub remove_missing: bool,
    /// Trusted CA certificates, in PEM.
    #[arg(long, value_name = "FILE", default_value = SYSTEM_AUTHORITIES)]
    pub authorities: PathBuf,
    /// Send the token in a file to this host only, as `Authorization: Token ...`. Repeatable.
    #[arg(long = "token", value_name = "HOST=FILE")]
    pub tokens: Vec<String>,
    /// The `User-Agent` header, for a publisher that refuses the default [default: portcullis/VERSION]
    #[arg(long, value_name = "TEXT", value_parser = user_agent)]
    user_agent: Option<String>,
    #[command(flatten)]
    pub guards: Guards,
    #[command(flatten)]
    pub options: ReadOptions,
}

impl Args {
    /// The arguments that refresh these sources with every flag at its default.
    pub(super) fn of(sources: Vec<String>) -> Self {
        Self {
            sources,
            force: false,
            remove_missing: false,
            authorities: SYSTEM_AUTHORITIES.into(),
            tokens: Vec::new(),
            user_agent: None,
            guards: Guards::default(),
            options: ReadOptions::default(),
        }
    }
}

/// One line of the output.
#[derive(Serialize)]
struct Refreshed {
    source: String,
    /// `imported`, `not-modified` or `failed`.
    result: &'static str,
    error: Option<String>,
    import: Option<Summary>,
    #[serde(skip_serializing_if = "Option::is_none")]
    photographs: Option<Photographs>,
}

impl Refreshed {
    fn to_text(&self) -> String {
        let failure = self.error.iter().map(|error| format!("{}: failed: {error}", self.source));
        let photographs = self.photographs.iter().map(|it| format!("{}: {}", self.source, it.to_text()));
        let lines: Vec<String> = self.import.iter().map(Summary::to_text).chain(photographs).chain(failure).collect();
        if lines.is_empty() { format!("{}: not modified", self.source) } else { lines.join("\n") }
    }
}

#[derive(Debug, thiserror::Error)]
enum Failure {
    #[error(transparent)]
    Download(#[from] DownloadError),
    #[error(transparent)]
    Import(#[from] CliError),
    #[error("the crawl is incomplete, so nothing was removed: {0}")]
    Crawl(#[from] Gap),
}

impl Failure {
    /// The text to record in the cluster. It is stored unencrypted, so it must not quote the file.
    fn recorded_text(&self) -> String {
        match self {
            Self::Download(_) | Self::Crawl(_) => self.to_string().chars().take(TEXT_BYTES_MAX / 4).collect(),
            Self::Import(CliError::Client(error)) => format!("the import failed: {}", error.code),
            Self::Import(_) => {
                "the file was not imported completely; run `portcullis source refresh` for details".into()
            }
        }
    }
}

/// Refreshes all named sources, and then fails if one did.
pub async fn run(globals: &Globals, args: Args) -> Result<(), CliError> {
    if crate::child::is_supervised() && std::env::var_os(crate::discovery::ONLY_LEARNS).is_some() {
        let client = globals.client()?;
        crate::discovery::announce(&client);
        client.keep_learning().await;
        return Ok(());
    }
    let tokens: Vec<Token> = args.tokens.iter().map(|flag| token(flag)).collect::<Result<_, _>>()?;
    let client = globals.client_for(Function::ListImport)?;
    let all = client.sources().await?;
    let mut sources: Vec<v1::SourceInfo> = match args.sources.is_empty() {
        true => all.into_iter().filter(|source| !source.urls.is_empty()).collect(),
        false => args.sources.iter().map(|name| super::find(&all, name)).collect::<Result<_, _>>()?,
    };
    // Under `serve`, it is not an error if no source has a URL yet.
    if sources.is_empty() && crate::child::is_supervised() {
        return Ok(());
    }
    if sources.is_empty() || sources.iter().any(|source| source.urls.is_empty()) {
        return Err(CliError::Usage("a source needs a URL first: `portcullis source set NAME --url URL`".into()));
    }
    // Crawls are slow, and must not delay the other sources.
    sources.sort_by_key(|info| notices(info).is_some());
    let mut failed = Vec::new();
    // Denial points add up over all sources.
    let mut misses = 0;
    // Under `serve`, other nodes refresh the same sources.
    let every = std::env::var(crate::discovery::REFRESH_SECONDS).ok().and_then(|text| text.parse::<u64>().ok());
    let every = every.filter(|_| crate::child::is_supervised());
    for mut info in sources {
        if let Some(seconds) = every {
            // Read it again, since the earlier sources may have taken long.
            info = client.sources().await?.into_iter().find(|it| it.source == info.source).unwrap_or(info);
            let now = client.cluster_time();
            if info.urls.is_empty() || is_attended(&info, seconds, now) || was_just_crawled(&info, now) {
                continue;
            }
        }
        let mut line = Refreshed {
            source: info.source.clone(),
            result: "not-modified",
            error: None,
            import: None,
            photographs: None,
        };
        let mut record = v1::RecordRefreshRequest { source: info.source.clone(), ..Default::default() };
        let started = Instant::now();
        match refresh(globals, &args, &tokens, &info, &mut line, &mut misses).await {
            Ok(validators) => record.validators = validators,
            // Stop here: recording the failure and refreshing the other sources would be refused too, and each refusal
            // counts towards suspending the account.
            Err(Failure::Import(CliError::Client(error))) if error.counts_against_account() => return Err(error.into()),
            // The import that took over records its own result. A refresh that outlasted the interval records its
            // failure, which makes the others wait longer.
            Err(Failure::Import(CliError::Client(error)))
                if every.is_some_and(|seconds| started.elapsed().as_secs() < seconds)
                    && error.code == RefusalCode::ImportSuperseded.code() =>
            {
                continue;
            }
            Err(failure) => (record.error, line.error) = (failure.recorded_text(), Some(failure.to_string())),
        }
        if !args.guards.dry_run
            && let Err(error) = super::importer(globals, &info.source)?.record_refresh(record).await
        {
            if error.counts_against_account() {
                return Err(error.into());
            }
            line.error.get_or_insert(error.to_string());
        }
        if line.error.is_some() {
            line.result = "failed";
            failed.push(info.source);
        }
        globals.output.show(&line, Refreshed::to_text)?;
    }
    if failed.is_empty() { Ok(()) } else { Err(CliError::Failed(format!("not refreshed: {}", failed.join(", ")))) }
}

fn user_agent(text: &str) -> Result<String, String> {
    let is_printable = text.bytes().all(|byte| byte == b' ' || byte.is_ascii_graphic());
    match is_printable && !text.trim().is_empty() && text.len() <= USER_AGENT_BYTES_MAX {
        true => Ok(text.to_string()),
        false => Err(format!("expected 1 to {USER_AGENT_BYTES_MAX} printable ASCII characters")),
    }
}

/// Whether a refresh that runs at this interval leaves a source to another: the source was confirmed within half the
/// interval, or an import of it began within the interval and has not ended. A refresh's own last run is never so recent.
/// After a slow import was superseded, the next one gets more time, or refreshes would supersede each other without end.
fn is_attended(info: &v1::SourceInfo, every_seconds: u64, now: UnixMillis) -> bool {
    let under_way = info.last.as_ref().filter(|run| run.result == "incomplete");
    let begun = under_way.and_then(|run| UnixMillis::read("at", &run.at).ok());
    let is_slow = info.refresh_error.ends_with(RefusalCode::ImportSuperseded.code());
    let allowed_seconds = if is_slow { every_seconds.max(SLOW_IMPORT_SECONDS) } else { every_seconds };
    info.age_seconds.is_some_and(|age| age < every_seconds / 2)
        || begun.is_some_and(|at| now.0.abs_diff(at.0) / 1_000 < allowed_seconds)
}

/// The service that a source is crawled from, if it is not a file.
fn notices(info: &v1::SourceInfo) -> Option<Service> {
    let [url] = &info.urls[..] else { return None };
    Service::at(url)
}

/// Whether a recent crawl led to an import, complete or not.
fn was_just_crawled(info: &v1::SourceInfo, now: UnixMillis) -> bool {
    let runs = info.last.iter().chain(&info.pending);
    let mut times = runs.filter_map(|run| UnixMillis::read("at", &run.at).ok());
    notices(info).is_some() && times.any(|at| now.0.abs_diff(at.0) / 1_000 < CRAWL_SECONDS)
}

fn token(flag: &str) -> Result<Token, CliError> {
    let (host, file) = flag.split_once('=').ok_or_else(|| CliError::flag("--token", "expected HOST=FILE"))?;
    let secret = std::fs::File::open(file).and_then(|file| std::io::read_to_string(file.take(TOKEN_BYTES_MAX)));
    let secret = secret.map_err(|error| CliError::flag("--token", format!("{file}: {error}")))?;
    Token::new(host, &secret).ok_or_else(|| CliError::flag("--token", format!("{file}: expected a token on one line")))
}

/// Refreshes one source. Returns the HTTP cache validators of the files that it now holds.
async fn refresh(
    globals: &Globals,
    args: &Args,
    tokens: &[Token],
    info: &v1::SourceInfo,
    line: &mut Refreshed,
    misses: &mut u32,
) -> Result<Vec<v1::SourceValidator>, Failure> {
    check_urls(&info.urls)?;
    let dir = tempfile::tempdir().map_err(|error| CliError::io("temporary folder", error))?;
    if let Some(service) = notices(info) {
        let user_agent = args.user_agent.as_deref().unwrap_or(USER_AGENT);
        let server = Paced::new(user_agent, &info.urls[0], &args.authorities, tokens)?;
        return refresh_notices(globals, args, info, (service, server), dir.path(), line, misses).await;
    }
    let Some(validators) = tokio::task::block_in_place(|| download_all(args, tokens, info, dir.path()))? else {
        return Ok(info.validators.clone());
    };
    let path = match &info.urls[..] {
        [url] => dir.path().join(file_name(url)),
        _ => dir.path().to_path_buf(),
    };
    let (remove_missing, guards, options) = (args.remove_missing, args.guards, args.options.clone());
    let report = match feed_of(&SourceList::new(&info.source).map_err(CliError::from)?) {
        Some(feed) => {
            document::import(
                globals,
                document::Import { source: feed.into(), partial: false, remove_missing, path, guards, options },
            )
            .await?
        }
        None => {
            import::import(
                globals,
                import::Args {
                    format: Format::Auto,
                    source: Some(info.source.clone()),
                    remove_missing,
                    path,
                    guards,
                    options,
                },
            )
            .await?
        }
    };
    (line.result, line.import) = ("imported", Some(report.summary));
    match report.failure {
        Some(failure) => Err(failure.into()),
        None if !report.is_complete => {
            Err(CliError::Failed("rows were rejected, so nothing was removed".into()).into())
        }
        None => Ok(validators),
    }
}

/// Crawls and imports INTERPOL's notices, and updates their photographs. The validator has the photographs' digests.
async fn refresh_notices(
    globals: &Globals,
    args: &Args,
    info: &v1::SourceInfo,
    (service, mut server): (Service, Paced),
    dir: &Path,
    line: &mut Refreshed,
    misses: &mut u32,
) -> Result<Vec<v1::SourceValidator>, Failure> {
    let Crawl { file, mut albums, gap } =
        tokio::task::block_in_place(|| interpol::crawl(&service, |url| server.get(url, REPLY_BYTES_MAX)))?;
    if let Some(gap) = gap.clone().filter(|_| albums.is_empty()) {
        return Err(gap.into());
    }
    let path = dir.join("notices");
    std::fs::write(&path, file).map_err(|error| CliError::path(&path, error))?;
    let mut guards = args.guards;
    guards.checks.assume_complete = false;
    // A rejected notice has a known reference, so its lookout stays, and it need not hold up the removal of others.
    let (source, remove_missing, options) = (Some(info.source.clone()), gap.is_none(), ReadOptions::default());
    let import = import::Args { format: Format::Auto, source, remove_missing, path, guards, options };
    let report = import::import(globals, import).await?;
    let rejections = &report.summary.rejections;
    albums.retain(|album| rejections.iter().all(|it| it.reference.as_ref() != Some(&album.reference)));
    (line.result, line.import) = ("imported", Some(report.summary));

    let mut validator = info.validators.first().filter(|_| !args.force).cloned().unwrap_or_default();
    if !guards.dry_run {
        let client = globals.client_for(Function::ListImport)?;
        let mut gallery = Gallery { client, server, source: &info.source, counts: Photographs::default() };
        validator.etag = gallery.update(&albums, &validator.etag, misses).await;
        line.photographs = Some(gallery.counts);
    }
    match (gap, report.failure) {
        (Some(gap), _) => Err(gap.into()),
        (None, Some(failure)) => Err(failure.into()),
        (None, None) => Ok(vec![validator]),
    }
}

/// Downloads a source's files, and returns their cache validators, or None if no file changed. If any file changed, the
/// unchanged ones are downloaded too, because the import needs them all.
fn download_all(
    args: &Args,
    tokens: &[Token],
    info: &v1::SourceInfo,
    dir: &Path,
) -> Result<Option<Vec<v1::SourceValidator>>, DownloadError> {
    let get = |url: &str, known: Option<&v1::SourceValidator>| {
        let v1::SourceValidator { etag, last_modified } = known.filter(|_| !args.force).cloned().unwrap_or_default();
        let got = download_as(
            args.user_agent.as_deref().unwrap_or(USER_AGENT),
            url,
            &Validator { etag, last_modified },
            &args.authorities,
            &dir.join(file_name(url)),
            tokens,
        )?;
        Ok::<_, DownloadError>(got.map(|Validator { etag, last_modified }| v1::SourceValidator { etag, last_modified }))
    };
    let changed: Vec<_> =
        info.urls.iter().enumerate().map(|(at, url)| get(url, info.validators.get(at))).collect::<Result<_, _>>()?;
    if changed.iter().all(Option::is_none) {
        return Ok(None);
    }
    changed.into_iter().zip(&info.urls).map(|(got, url)| if got.is_some() { Ok(got) } else { get(url, None) }).collect()
}

/// Checks that the URLs can be downloaded into one folder.
pub fn check_urls(urls: &[String]) -> Result<(), CliError> {
    urls.iter().try_for_each(|url| uses_tls(url).map(drop)).map_err(|error| CliError::flag("--url", error))?;
    match urls.iter().map(|url| file_name(url)).collect::<BTreeSet<_>>().len() == urls.len() {
        true => Ok(()),
        false => Err(CliError::flag("--url", "several URLs must end in different file names")),
    }
}

/// The last part of a URL's path, which tells OFAC's files apart.
fn file_name(url: &str) -> &str {
    let name = url.split(['?', '#']).next().and_then(|path| path.rsplit('/').next());
    name.filter(|name| (1..=100).contains(&name.len()) && !name.starts_with('.')).unwrap_or("list")
}

#[cfg(test)]
mod tests {
    use client::v1;
    use model::base::time::UnixMillis;

    #[test]
    fn a_source_that_another_refresh_has_just_confirmed_or_is_importing_is_skipped() {
        let now = UnixMillis(1_800_000_000_000);
        for (age_seconds, result, begun_seconds_ago, is_skipped) in [
            (Some(1_799), "imported", 9_000, true),
            (Some(1_800), "imported", 1_800, false),
            (None, "incomplete", 3_599, true),
            (None, "incomplete", 3_600, false),
        ] {
            let at = now.before(begun_seconds_ago * 1_000).rfc3339();
            let last = Some(v1::ImportRun { result: result.into(), at, ..Default::default() });
            let info = v1::SourceInfo { age_seconds, last, ..Default::default() };
            assert_eq!(super::is_attended(&info, 3_600, now), is_skipped, "{info:?}");
        }
        assert!(!super::is_attended(&v1::SourceInfo::default(), 3_600, now));

        // An import that a wrong clock dated in the future must not stop refreshes until then.
        let at = now.after(7_200_000).rfc3339();
        let last = Some(v1::ImportRun { result: "incomplete".into(), at, ..Default::default() });
        assert!(!super::is_attended(&v1::SourceInfo { last, ..Default::default() }, 3_600, now));
    }

    #[test]
    fn an_import_that_superseded_a_slow_one_gets_a_day() {
        let (now, superseded) = (UnixMillis(1_800_000_000_000), "the import failed: import-superseded");
        for (error, begun_seconds_ago, is_skipped) in
            [(superseded, 86_399, true), (superseded, 86_400, false), ("the import failed: unavailable", 60, false)]
        {
            let at = now.before(begun_seconds_ago * 1_000).rfc3339();
            let last = Some(v1::ImportRun { result: "incomplete".into(), at, ..Default::default() });
            let info = v1::SourceInfo { refresh_error: error.into(), last, ..Default::default() };
            assert_eq!(super::is_attended(&info, 60, now), is_skipped, "{info:?}");
        }
    }

    #[test]
    fn notices_are_crawled_at_most_twice_a_day() {
        let now = UnixMillis(1_800_000_000_000);
        for (path, seconds_ago, is_skipped) in
            [("notices/v1/red", 43_199, true), ("notices/v1/red", 43_200, false), ("list.csv", 60, false)]
        {
            let last = Some(v1::ImportRun { at: now.before(seconds_ago * 1_000).rfc3339(), ..Default::default() });
            let info = v1::SourceInfo { urls: vec![format!("https://h/{path}")], last, ..Default::default() };
            assert_eq!(super::was_just_crawled(&info, now), is_skipped, "{info:?}");
        }
    }

    #[test]
    fn a_user_agent_is_one_short_line() {
        assert!(super::user_agent("Mozilla/5.0 (X11; Linux x86_64)").is_ok());
        for text in ["", " ", "a\r\nCookie: b", "é", &"a".repeat(257)] {
            assert!(super::user_agent(text).is_err(), "{text}");
        }
    }

    #[test]
    fn a_download_stays_in_its_folder() {
        let names = ["https://h/a/SDN.CSV?next=/x", "https://h/..", "https://h/"].map(super::file_name);
        assert_eq!(names, ["SDN.CSV", "list", "list"]);
    }
}
