//! Reads the text of `portcullis.toml`. A fault is `LINE: KEY: CAUSE`.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use toml::Spanned;
use toml::de::{DeTable, DeValue};

use super::config::{Config, Kind, Section, Setting, Value};
use super::keys::{self, EVERY_MINUTES, Type};
use crate::command_line;

const CONTEXT: &str = "context";
const SECTIONS: &str = "[node], [authority], [portal], [gateway], [refresh] and [mail]";
/// The longest refresh interval: a week. The refresh account would be locked if it were unused for 35 days.
const MINUTES_MAX: u64 = 7 * 24 * 60;

pub(super) fn config(dir: &Path, text: &str) -> Result<Config, String> {
    let table = DeTable::parse(text).map_err(|error| syntax(text, &error))?;
    let mut root = command_line::command();
    let mut config = Config { dir: dir.to_path_buf(), context: None, sections: Vec::new() };
    for (line, key, value) in entries(text, table.get_ref()) {
        match (Kind::named(key), value) {
            (Some(kind), DeValue::Table(table)) => {
                config.sections.push(section(&keys::of(kind, &root), kind, line, &entries(text, table))?);
            }
            (Some(_), _) => return Err(format!("{line}: {key}: must be one section, written [{key}]")),
            (None, DeValue::String(path)) if key == CONTEXT => config.context = Some(PathBuf::from(path.to_string())),
            (None, _) if key == CONTEXT => return Err(format!("{line}: {key}: expected {}", Type::Path.expected())),
            (None, DeValue::Table(_)) => return Err(format!("{line}: [{key}]: unknown section; there are {SECTIONS}")),
            (None, _) => return Err(format!("{line}: {key}: is outside a section; put it under one of {SECTIONS}")),
        }
    }
    for section in config.sections.iter().filter(|section| section.kind != Kind::Node) {
        let arguments = [OsString::from("portcullis")].into_iter().chain(section.arguments(dir));
        if let Err(error) = root.try_get_matches_from_mut(arguments) {
            let cause = complaint(&error.to_string());
            return Err(format!("{}: {cause}", section.locate_error(dir, &cause)));
        }
    }
    Ok(config)
}

/// Reads only the key `context`, so that a mistake elsewhere in the file does not lock the administrators out.
pub(super) fn context(text: &str) -> Option<PathBuf> {
    let (table, _) = DeTable::parse_recoverable(text);
    let (_, _, value) = entries(text, table.get_ref()).into_iter().find(|(_, key, _)| *key == CONTEXT)?;
    value.as_str().map(PathBuf::from)
}

/// The same text with another value of the key `context`. None if it lacks the key.
pub(super) fn with_context(text: &str, context: &Path) -> Option<String> {
    let (table, _) = DeTable::parse_recoverable(text);
    let mut span = None;
    for (key, value) in table.get_ref().iter() {
        let name: &str = key.get_ref();
        if name == CONTEXT {
            span = Some(value.span());
        }
    }
    let (span, value) = (span?, Value::from(context.display().to_string()));
    Some(format!("{}{value}{}", text.get(..span.start)?, text.get(span.end..)?))
}

/// A value from the command line: TOML if it reads as such, or else a string.
pub(super) fn value(text: &str) -> Value {
    DeValue::parse(text).ok().and_then(|value| plain(value.get_ref())).unwrap_or_else(|| Value::from(text))
}

/// The first paragraph of a parser's message, on one line.
pub(super) fn complaint(message: &str) -> String {
    let lines = message.trim_start().trim_start_matches("error: ").lines().map(str::trim);
    Vec::from_iter(lines.take_while(|line| !line.is_empty())).join(" ")
}

fn line_at(text: &str, offset: usize) -> usize {
    1 + text.bytes().take(offset).filter(|byte| *byte == b'\n').count()
}

fn syntax(text: &str, error: &toml::de::Error) -> String {
    let line = error.span().map_or(1, |span| line_at(text, span.start));
    // Only the key is quoted: the value may be a secret that was pasted by mistake.
    let key = text.lines().nth(line - 1).and_then(|it| it.split_once('=')).map(|(key, _)| key.trim());
    let key: String = key.unwrap_or("not TOML").chars().take(64).collect();
    format!("{line}: {key}: {}", error.message())
}

type Entry<'a, 'i> = (usize, &'a str, &'a DeValue<'i>);

/// Line, key and value, in the order of the file.
fn entries<'a, 'i>(text: &str, table: &'a DeTable<'i>) -> Vec<Entry<'a, 'i>> {
    let mut entries = Vec::new();
    for (key, value) in table.iter() {
        let name: &str = key.get_ref();
        entries.push((line_at(text, key.span().start), name, value.get_ref()));
    }
    entries.sort_by_key(|entry| entry.0);
    entries
}

fn section(known: &[(String, Type)], kind: Kind, line: usize, entries: &[Entry<'_, '_>]) -> Result<Section, String> {
    let mut section = Section { kind, line, settings: Vec::new() };
    for &(line, key, given) in entries {
        let fault = |cause: String| format!("{line}: {}.{key}: {cause}", kind.name());
        let Some(&(_, holds)) = known.iter().find(|(name, _)| name == key) else {
            return Err(fault(unknown(known, kind, key)));
        };
        let value = plain(given).filter(|value| fits(holds, value));
        let value = value.ok_or_else(|| fault(format!("expected {}", holds.expected())))?;
        if key == EVERY_MINUTES && !matches!(value, Value::Number(1..=MINUTES_MAX)) {
            return Err(fault(format!("must be 1 to {MINUTES_MAX}")));
        }
        section.settings.push(Setting { key: key.to_string(), value, holds, line });
    }
    match kind.required().iter().find(|key| section.text(key).is_none()) {
        Some(key) => Err(format!("{}: is missing", section.place(key))),
        None => Ok(section),
    }
}

fn unknown(known: &[(String, Type)], kind: Kind, key: &str) -> String {
    let spelt = key.to_lowercase().replace('_', "-");
    let common = |name: &str| name.bytes().zip(spelt.bytes()).take_while(|(one, other)| one == other).count();
    let names = known.iter().map(|(name, _)| name.as_str());
    match names.filter(|name| common(name) >= 4).max_by_key(|name| (*name == spelt, common(name))) {
        Some(name) => format!("unknown key; did you mean `{name}`?"),
        None if kind == Kind::Node => "unknown key; the keys are the flags of `portcullis-node`".to_string(),
        None => format!("unknown key; the keys are the flags of `portcullis {}`", kind.words().join(" ")),
    }
}

fn plain(value: &DeValue<'_>) -> Option<Value> {
    match value {
        DeValue::Boolean(on) => Some(Value::Switch(*on)),
        DeValue::Integer(number) => u64::from_str_radix(number.as_str(), number.radix()).ok().map(Value::Number),
        DeValue::String(text) => Some(Value::Text(text.to_string())),
        DeValue::Array(items) => {
            let text = |item: &Spanned<DeValue<'_>>| item.get_ref().as_str().map(String::from);
            items.iter().map(text).collect::<Option<Vec<String>>>().map(Value::List)
        }
        DeValue::Float(_) | DeValue::Datetime(_) | DeValue::Table(_) => None,
    }
}

fn fits(holds: Type, value: &Value) -> bool {
    let is_text = |text: &String| !text.is_empty() && !text.contains('\0');
    match (holds, value) {
        (Type::Switch, Value::Switch(_)) | (Type::Number | Type::Text, Value::Number(_)) => true,
        (Type::Address, Value::Text(text)) => {
            text.rsplit_once(':').is_some_and(|(host, port)| !host.is_empty() && port.parse::<u16>().is_ok())
        }
        (Type::Text | Type::Path | Type::Texts | Type::Paths, Value::Text(text)) => is_text(text),
        (Type::Texts | Type::Paths, Value::List(texts)) => texts.iter().all(is_text),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NODE: &str =
        "[node]\nnode-id = 1\nlisten = 'a:1'\nhttp = 'a:2'\ndata-dir = 'node/data'\nkey-file = '/keys/root'\n";
    const PORTAL: &str = "[portal]\nendpoints = ['a:1', 'b:1']\ntls-ca = 'ca'\ntls-certificate = 'c'\ntls-key = 'k'\n\
                          cookie-key-file = 'cookie'\n";

    fn read(text: &str) -> Result<Config, String> {
        config(Path::new("/site"), text)
    }

    fn arguments(config: &Config, kind: Kind) -> String {
        let arguments = config.section(kind).expect("a section").arguments(&config.dir);
        Vec::from_iter(arguments.iter().map(|it| it.to_string_lossy())).join(" ")
    }

    #[test]
    fn keys_become_flags_and_paths_are_relative_to_the_file() {
        let more =
            "lock-memory = true\nplain-text = false\narchive = 's3://b/p'\nspool-dir = ['x', '/y']\nrun-as = 'u'\n";
        let config = read(&format!("{NODE}{more}{PORTAL}idle-lock = 60")).expect("valid");
        assert_eq!(
            arguments(&config, Kind::Node),
            "--node-id=1 --listen=a:1 --http=a:2 --data-dir=/site/node/data --key-file=/keys/root --lock-memory \
             --archive=s3://b/p --spool-dir=/site/x --spool-dir=/y"
        );
        assert_eq!(
            arguments(&config, Kind::Portal),
            "portal --endpoints=a:1 --endpoints=b:1 --tls-ca=/site/ca --tls-certificate=/site/c --tls-key=/site/k \
             --cookie-key-file=/site/cookie --idle-lock=60"
        );
        assert_eq!(config.checked().expect("reads again").to_text(), config.to_text());
    }

    #[test]
    fn the_mail_section_runs_as_the_account_of_its_context() {
        let text = "[mail]\ncontext = 'c'\nserver = 's'\nfrom = 'a@b.org'\nto = ['c@d.org']\nportal-url = 'https://p'";
        assert_eq!(
            arguments(&read(text).expect("valid"), Kind::Mail),
            "notice mail --context=/site/c --server=s --from=a@b.org --to=c@d.org --portal-url=https://p"
        );
        let fault = read(&text.replace("c@d.org", "nobody")).expect_err("no address");
        assert!(fault.starts_with("5: mail.to: "), "{fault}");
    }

    #[test]
    fn a_fault_names_line_key_and_cause() {
        for (text, fault) in [
            (format!("{NODE}backup_dir = 'b'"), "7: node.backup_dir: unknown key; did you mean `backup-dir`?"),
            (format!("{NODE}searches = 'two'"), "7: node.searches: expected a whole number"),
            (format!("{NODE}searches = -1"), "7: node.searches: expected a whole number"),
            (format!("{NODE}bind = 'everywhere'"), "7: node.bind: expected \"HOST:PORT\""),
            (format!("{NODE}zone = east"), "7: zone: "),
            (format!("{NODE}node-id = 2"), "7: node-id: duplicate key"),
            (format!("\n{}", NODE.replace("http = 'a:2'\n", "")), "2: node.http: is missing"),
            (format!("{NODE}[nodes]"), "7: [nodes]: unknown section"),
            (format!("zone = 'a'\n{NODE}"), "1: zone: is outside a section"),
            (format!("{PORTAL}idle-lock = 0"), "7: portal.idle-lock: invalid value '0'"),
            (format!("{PORTAL}behind-proxy = true"), "1: portal.public-url: the following required"),
            ("[refresh]\ncontext = 'c'\nevery-minutes = 0".to_string(), "3: refresh.every-minutes: must be 1 to"),
        ] {
            let found = read(&text).expect_err(fault);
            assert!(found.starts_with(fault), "{found}");
        }
    }

    #[test]
    fn a_complaint_is_traced_to_its_key_by_flag_or_path() {
        let config = read(NODE).expect("valid");
        let locate_error = |complaint| config.sections[0].locate_error(&config.dir, complaint);
        assert_eq!(locate_error("--http: is not on loopback; pass --http-beyond-loopback"), "4: node.http");
        assert_eq!(locate_error("/keys/root: No such file"), "6: node.key-file");
        assert_eq!(locate_error("something else"), "1: [node]");
    }

    #[test]
    fn the_context_is_found_in_a_file_with_a_mistake() {
        assert_eq!(context("context = 'a.json'\n[node]\nzone = east"), Some(PathBuf::from("a.json")));
    }

    #[test]
    fn a_value_on_the_command_line_needs_no_quotes() {
        let expected = [Value::Number(5), Value::Switch(true), Value::from("10.0.0.1:80"), Value::from("east")];
        assert_eq!(["5", "true", "10.0.0.1:80", "east"].map(value), expected);
    }
}
