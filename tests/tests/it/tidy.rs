//! Tests of the code layout: allowed crate dependencies, where names may be used, and each file's header.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::Command;

use portcullis_tests::{binary, workspace_root};
use serde_json::Value;

/// Crates that each of our crates may depend on; no others. Dev-dependencies count.
const MAY_DEPEND_ON: &[(&str, &[&str])] = &[
    ("aamva", &[]),
    ("model", &["aamva"]),
    ("table", &[]),
    ("edifact", &[]),
    ("emrtd", &[]),
    ("portrait", &[]),
    ("xml", &[]),
    ("nist", &[]),
    ("nlets", &["xml"]),
    ("arrivals", &["proto", "xml"]),
    (
        "gateway",
        &["arrivals", "channel", "client", "edifact", "model", "nist", "nlets", "portrait", "proto", "rest", "table"],
    ),
    ("access", &["model"]),
    ("proto", &["model"]),
    ("channel", &["model", "proto"]),
    ("rest", &["model", "proto"]),
    ("generator", &["model"]),
    ("search", &["model"]),
    ("raft", &["model", "proto"]),
    ("client", &["model", "proto"]),
    ("node-core", &["access", "channel", "emrtd", "model", "portrait", "proto", "raft", "search"]),
    // No back-office crate depends on another, so that an edit to one rebuilds one.
    ("node-accounts", &["access", "model", "node-core", "proto", "raft"]),
    ("node-admin", &["emrtd", "model", "node-core", "proto", "raft", "search"]),
    ("node-cases", &["access", "model", "node-core", "proto", "raft"]),
    ("node-partners", &["access", "edifact", "model", "node-core", "portrait", "proto", "raft", "search"]),
    ("node-records", &["access", "model", "node-core", "proto", "raft", "search"]),
    ("node-retention", &["model", "node-core", "proto", "raft", "search"]),
    (
        "node",
        &[
            "channel",
            "client",
            "edifact",
            "emrtd",
            "generator",
            "model",
            "node-accounts",
            "node-admin",
            "node-cases",
            "node-core",
            "node-partners",
            "node-records",
            "node-retention",
            "proto",
            "raft",
            "rest",
        ],
    ),
    ("portal", &["arrivals", "channel", "cli-base", "client", "model", "proto", "rest", "table"]),
    (
        "cli",
        &[
            "access",
            "arrivals",
            "batch",
            "channel",
            "cli-base",
            "client",
            "edifact",
            "emrtd",
            "gateway",
            "generator",
            "lists",
            "model",
            "portal",
            "proto",
            "table",
            "verify",
        ],
    ),
    ("cli-base", &["client", "model"]),
    ("lists", &["cli-base", "client", "generator", "model", "table", "xml"]),
    ("batch", &["cli-base", "client", "lists", "model", "table"]),
    ("verify", &["cli-base", "client", "model"]),
    ("kit", &[]),
    ("tests", &["channel", "client", "emrtd", "generator", "kit", "lists", "model", "proto", "table"]),
    ("bench", &["arrivals", "channel", "client", "generator", "kit", "model", "proto", "raft", "search"]),
    ("chaos", &["client", "emrtd", "generator", "model", "node", "node-core", "proto", "raft", "search"]),
];

/// Third-party crates that only these of ours may depend on.
const ONLY_IN: [(&str, &[&str]); 18] = [
    ("cedar-policy", &["access"]),
    ("openraft", &["raft"]),
    ("rocksdb", &["raft"]),
    ("tantivy", &["search"]),
    ("bincode", &["model"]),
    ("getrandom", &["node-core", "cli", "cli-base", "bench"]),
    ("argon2", &["node-core"]),
    ("rpassword", &["cli"]),
    ("qrcodegen", &["portal"]),
    ("axum", &["node", "node-admin", "cli", "portal", "gateway"]),
    ("clap", &["node", "node-core", "cli", "cli-base", "lists", "bench", "chaos"]),
    ("indicatif", &["cli-base"]),
    ("turmoil", &["chaos"]),
    ("stateright", &["chaos"]),
    ("fuser", &["tests"]),
    ("rustls", &["channel"]),
    ("x509-parser", &["channel"]),
    ("rcgen", &["channel", "cli", "bench"]),
];

/// What must not be named in `model`, with the reason.
const BANNED_IN_MODEL: [(&str, &str); 14] = [
    ("tokio", "no async"),
    ("std::fs", "no I/O"),
    ("std::net", "no I/O"),
    ("std::process", "no I/O"),
    ("std::thread", "no concurrency"),
    ("std::env", "no environment"),
    ("SystemTime", "time comes from the log"),
    ("Instant", "time comes from the log"),
    ("Timestamp::now", "time comes from the log"),
    ("Zoned::now", "time comes from the log"),
    ("HashMap", "its order varies"),
    ("HashSet", "its order varies"),
    ("rand::", "randomness is handed in"),
    ("getrandom", "randomness is handed in"),
];

/// Crates with several instances in one process, which therefore may have no process-wide state.
const WITHOUT_STATICS: [&str; 9] = ["model", "access", "raft", "search", "node", "proto", "client", "channel", "rest"];

/// The allowed `static` items, with their reasons.
const STATICS: [(&str, &str); 9] = [
    // Immutable tables that all instances share.
    ("crates/model/src/identity/country.rs", "static COUNTRIES: "),
    ("crates/model/src/identity/plate_state.rs", "static ROWS: "),
    ("crates/proto/src/json.rs", "static POOL: "),
    ("crates/proto/src/items.rs", "static MESSAGES: "),
    ("search/src/normalise/titles.rs", "static PLAIN_FORMS: "),
    // An injected bug applies to the whole process, in builds that support injection.
    ("crates/model/src/base/known_bugs.rs", "static PLANTED: "),
    ("crates/model/src/base/known_bugs.rs", "static INJECTED: "),
    // There is one allocator a process.
    ("node/src/main.rs", "static ALLOCATOR: "),
    // The key of a `task_local!`: its value belongs to the tasks of one node.
    ("raft/src/beat.rs", "static BEAT: "),
];

/// Files whose decisions must be identical on every replica.
const DETERMINISTIC_PATHS: [&str; 4] =
    ["crates/model/src/command/", "crates/model/src/storage/", "crates/model/src/compat/", "raft/src/machine/"];

/// Documents that cite tests for their rows, and the minimum number of tests that each cites.
const DOCUMENTS_CITING_TESTS: [(&str, usize); 2] = [("tests/requirements.md", 100), ("tests/security.md", 200)];
/// A name with at least this many words is taken for a test's. Function and field names there are shorter.
const TEST_NAME_WORDS_MIN: usize = 4;

/// The only float allowed in [`DETERMINISTIC_PATHS`]: a timing metric, which affects no decision.
const ALLOWED_FLOAT_USE: &str = ".observe(begun.elapsed().as_secs_f64())";

struct Source {
    /// From the workspace's root, such as `raft/src/group.rs`.
    path: String,
    text: String,
}

impl Source {
    /// The crate's directory.
    fn crate_dir(&self) -> &str {
        self.path.trim_start_matches("crates/").split('/').next().unwrap()
    }

    /// Lines with their numbers, comments left out.
    fn code(&self) -> impl Iterator<Item = (usize, &str)> {
        let lines = self.text.lines().enumerate().map(|(at, line)| (at + 1, line));
        lines.map(|(at, line)| (at, line.split("//").next().unwrap_or_default()))
    }

    /// Lines of the product: without files of tests, and without what follows `#[cfg(test)]` up to the end of that item.
    fn product(&self) -> Vec<(usize, &str)> {
        let test_endings = ["_test.rs", "/tests.rs", "/test_support.rs", "/fake.rs", "/conformance.rs", "/testing.rs"];
        if !self.path.contains("/src/") || test_endings.iter().any(|ending| self.path.ends_with(ending)) {
            return Vec::new();
        }
        let (mut lines, mut test): (Vec<_>, Option<usize>) = (Vec::new(), None);
        for (at, line) in self.code() {
            let indent = line.len() - line.trim_start().len();
            match test {
                None if line.trim() == "#[cfg(test)]" => test = Some(indent),
                None => lines.push((at, line)),
                // rustfmt closes an item where it began, or ends it on one line.
                Some(begun)
                    if indent == begun
                        && (line.trim_end() == format!("{}}}", " ".repeat(begun)) || line.ends_with(';')) =>
                {
                    test = None
                }
                Some(_) => {}
            }
        }
        lines
    }

    /// The places that use a Rust path: `openraft::` matches, but `my_openraft::` does not.
    fn names(&self, what: &str) -> Vec<String> {
        let word = |c: char| c.is_alphanumeric() || c == '_';
        let begins = |line: &str| {
            line.match_indices(what).any(|(at, _)| {
                let before = line[..at].chars().next_back();
                let after = line[at + what.len()..].chars().next();
                let ends = what.ends_with(':') || !after.is_some_and(word);
                !before.is_some_and(word) && ends
            })
        };
        self.code().filter(|(_, line)| begins(line)).map(|(at, _)| format!("{}:{at}", self.path)).collect()
    }
}

fn sources() -> Vec<Source> {
    let root = workspace_root();
    let mut files = Vec::new();
    for member in members() {
        collect(&member, &mut files);
    }
    // A member may lie inside another.
    files.sort();
    files.dedup();
    assert!(files.len() > 50, "only {} files were found", files.len());
    files
        .into_iter()
        .map(|file| {
            let path = file.strip_prefix(&root).unwrap().to_string_lossy().into_owned();
            Source { path, text: std::fs::read_to_string(&file).unwrap() }
        })
        .collect()
}

/// The directories with a Cargo.toml, including any that are not workspace members, as `chaos` may not be.
fn members() -> Vec<PathBuf> {
    let parents = ["", "crates", "node", "cli", "tests"].map(|dir| workspace_root().join(dir));
    let entries = parents.iter().flat_map(|dir| std::fs::read_dir(dir).unwrap()).map(|entry| entry.unwrap().path());
    let mut members: Vec<PathBuf> = entries.filter(|path| path.join("Cargo.toml").is_file()).collect();
    members.sort();
    assert!(members.len() >= 10, "{members:?}");
    members
}

fn collect(dir: &Path, files: &mut Vec<PathBuf>) {
    for entry in std::fs::read_dir(dir).unwrap() {
        let path = entry.unwrap().path();
        let name = path.file_name().unwrap().to_string_lossy().into_owned();
        if path.is_dir() && name != "target" && name != "node_modules" && !name.starts_with('.') {
            collect(&path, files);
        } else if name.ends_with(".rs") {
            files.push(path);
        }
    }
}

fn assert_none_found(found: Vec<String>, what: &str) {
    assert_eq!(found, [""; 0], "{what}");
}

/// Only one place decrypts records without checking their labels: the path for a node that runs without authentication.
#[test]
fn records_are_decrypted_without_access_control_in_one_place() {
    let allowed_uses = ["crates/model/src/access/admit.rs", "node/core/src/gate/cut.rs"];
    let others = sources().into_iter().filter(|source| !allowed_uses.contains(&source.path.as_str()));
    let is_not_this_file = |source: &Source| !source.path.ends_with("tidy.rs");
    assert_none_found(
        others.filter(is_not_this_file).flat_map(|source| source.names("without_gate")).collect(),
        "decrypt only in `cut.rs`",
    );
}

/// A denied record is decrypted only in the one place that audits the denial, which returns nothing to callers.
#[test]
fn denied_records_are_decrypted_for_the_audit_in_one_place() {
    let allowed_uses = [
        "crates/model/src/access/admit.rs",
        "crates/model/src/access/grants_test.rs",
        "node/core/src/screening/replica/denied.rs",
    ];
    let others = sources().into_iter().filter(|source| !allowed_uses.contains(&source.path.as_str()));
    let is_not_this_file = |source: &Source| !source.path.ends_with("tidy.rs");
    let found = others.filter(is_not_this_file).flat_map(|source| source.names("for_the_audit")).collect();
    assert_none_found(found, "decrypt only in `replica/denied.rs`");
}

#[test]
fn dependencies_between_our_crates_point_down_only() {
    let mut cargo = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    cargo.args(["metadata", "--no-deps", "--format-version", "1"]).current_dir(workspace_root());
    let metadata: Value = serde_json::from_slice(&cargo.output().expect("cargo runs").stdout).expect("JSON");
    let list = |of: &Value, field: &str| of[field].as_array().cloned().expect("a list");
    let text = |of: &Value, field: &str| of[field].as_str().unwrap_or_default().to_string();
    let packages = list(&metadata, "packages");
    // The simulation's package, like its binary, is named `chaos`, without the `portcullis-` prefix.
    let ours = |package: &str| {
        package.strip_prefix("portcullis-").or((package == "chaos").then_some(package)).map(str::to_string)
    };
    let allowed: BTreeMap<&str, BTreeSet<&str>> =
        MAY_DEPEND_ON.iter().map(|(name, on)| (*name, on.iter().copied().collect())).collect();
    let mut wrong = Vec::new();
    for package in &packages {
        let name = ours(&text(package, "name")).unwrap_or_else(|| panic!("{} is no name of ours", package["name"]));
        let allowed_uses = allowed.get(name.as_str()).unwrap_or_else(|| panic!("{name} is not in the layout"));
        for dependency in list(package, "dependencies") {
            let (on, kind) = (text(&dependency, "name"), text(&dependency, "kind"));
            if let Some(other) = ours(&on)
                && !allowed_uses.contains(other.as_str())
            {
                wrong.push(format!("{name} -> {other} {kind}"));
            }
            let only = ONLY_IN.iter().find(|(third, _)| *third == on);
            if only.is_some_and(|(_, only)| !only.contains(&name.as_str())) {
                wrong.push(format!("{name} -> {on} {kind}"));
            }
        }
    }
    assert_none_found(wrong, "dependencies against the layout");
    let present: BTreeSet<String> = packages.iter().filter_map(|package| ours(&text(package, "name"))).collect();
    for name in allowed.keys().filter(|name| **name != "chaos") {
        assert!(present.contains(*name), "{name} is missing in the workspace");
    }
}

/// The folders of a crate or module, each of which may use only those before it.
const LAYERS: [(&str, &str); 3] = [
    ("crates/model/src/", "base crypto identity records screening access audit cluster keys storage command"),
    ("node/core/src/", "runtime keys audit gate records screening cluster backup config services"),
    (
        "node/core/src/services/",
        "gap_texts monitoring shards requests reading writing reference trust documents crossings cases manifests \
         pointers stays images overrides verdict partners search offline audit_events primary screening audit_log \
         self_test take_back parts wiring",
    ),
];

#[test]
fn dependencies_between_folders_point_down_only() {
    let (sources, mut wrong, mut checked) = (sources(), Vec::new(), 0);
    for (root, layers) in LAYERS {
        let module = format!("crate::{}", root.split_once("src/").unwrap().1.replace('/', "::"));
        let rank = |name: &str| layers.split(' ').position(|layer| layer == name.trim_end_matches(".rs"));
        for source in &sources {
            let Some(path) = source.path.strip_prefix(root) else { continue };
            if ["lib.rs", "main.rs", "mod.rs", "paths.rs"].contains(&path) || path.starts_with("compat/") {
                continue;
            }
            let file_rank =
                rank(path.split('/').next().unwrap()).unwrap_or_else(|| panic!("{root}{path} is in no layer"));
            let to_root = "super::".repeat(path.split('/').count() - usize::from(path.ends_with("mod.rs")));
            for (at, line) in source.product() {
                for rest in line.split(&module).skip(1).chain(line.split(&to_root).skip(1)) {
                    let name = rest.split(|c: char| !c.is_alphanumeric() && c != '_').next().unwrap();
                    let is_macro = rest[name.len()..].starts_with('!') || name == "rpcs";
                    // A folder only re-exports from `compat`, or reads an old layout through it.
                    let is_export = line.starts_with("pub use ") || line.starts_with("pub(crate) use ");
                    let is_compat = name == "compat" && (is_export || rest.contains("_v1::"));
                    checked += 1;
                    if !is_macro && !is_compat && rank(name).is_none_or(|used| used > file_rank) {
                        wrong.push(format!("{}:{at}: {}", source.path, line.trim()));
                    }
                }
            }
        }
    }
    assert!(checked > 1000, "only {checked} paths were found");
    assert_none_found(wrong, "a later folder, or a path that bypasses the folders");
}

/// The sources of the node's services, in the core and in the back-office crates.
fn services() -> Vec<Source> {
    let folders = ["core/src/services", "accounts", "admin", "cases", "partners", "records", "retention"];
    let is_service = |source: &Source| folders.iter().any(|it| source.path.starts_with(&format!("node/{it}/")));
    sources().into_iter().filter(is_service).collect()
}

#[test]
fn no_service_holds_the_whole_node_or_has_more_than_60_methods() {
    let (mut methods, mut holders) = (BTreeMap::<String, usize>::new(), Vec::new());
    for source in services() {
        if !["/wiring.rs", "/parts.rs", "/services/mod.rs"].iter().any(|file| source.path.ends_with(file)) {
            holders.extend(["services::Parts", "services::Core"].iter().flat_map(|whole| source.names(whole)));
        }
        let mut owner = None;
        for (_, line) in source.product() {
            if !line.is_empty() && !line.starts_with(' ') {
                owner = line.strip_prefix("impl ").and_then(|rest| rest.strip_suffix(" {"));
            } else if let Some(owner) = owner.filter(|_| !line.starts_with("     ") && line.contains(" fn ")) {
                *methods.entry(owner.to_string()).or_default() += 1;
            }
        }
    }
    assert!(methods.values().sum::<usize>() > 700, "{methods:?}");
    methods.retain(|_, count| *count > 60);
    assert!(methods.is_empty(), "split these: {methods:?}");
    assert_none_found(holders, "a service takes only the parts that it needs; see `wiring.rs`");
}

#[test]
fn no_source_cites_a_document_outside_the_repository() {
    let cites = |source: &Source| {
        ["SECURITY", "DESIGN", "FEATURES", "ENGINEERING"].iter().any(|name| source.text.contains(&format!("{name}.md")))
    };
    assert_none_found(
        sources().into_iter().filter(cites).map(|source| source.path).collect(),
        "state the rule instead",
    );
}

#[test]
fn services_read_records_through_the_store() {
    let services = services().into_iter();
    let reads = ["record", "records", "version", "history", "with_token", "timed", "image", "next_link", "overrides"];
    let found = services.flat_map(|source| reads.map(|read| source.names(&format!("state.{read}"))).concat());
    assert_none_found(found.collect(), "use `RecordStore`");
}

#[test]
fn each_foreign_engine_is_named_in_its_one_place() {
    let sources = sources();
    let outside = |what: &str, inside: &dyn Fn(&Source) -> bool| -> Vec<String> {
        let others = sources.iter().filter(|source| !inside(source) && source.path != "tests/tests/it/tidy.rs");
        others.flat_map(|source| source.names(what)).collect()
    };
    for what in ["openraft::", "openraft_rt::", "openraft_rt_tokio::"] {
        assert_none_found(outside(what, &|source| source.crate_dir() == "raft"), what);
    }
    assert_none_found(outside("rocksdb::", &|source| source.path == "raft/src/storage/rocks.rs"), "rocksdb");
    assert_none_found(outside("cedar_policy::", &|source| source.crate_dir() == "access"), "cedar-policy");
    assert_none_found(outside("tantivy::", &|source| source.crate_dir() == "search"), "tantivy");
    assert_none_found(outside("bincode::", &|source| source.path == "crates/model/src/base/codec.rs"), "bincode");
    // Check that this search can find anything at all.
    assert!(!outside("rocksdb::", &|_| false).is_empty() && !outside("bincode::", &|_| false).is_empty());
}

#[test]
fn the_model_uses_no_clock_randomness_disk_or_unordered_map() {
    let sources = sources();
    let mut found = Vec::new();
    for source in sources.iter().filter(|source| source.path.starts_with("crates/model/src/")) {
        for (what, reason) in BANNED_IN_MODEL {
            found.extend(source.names(what).into_iter().map(|place| format!("{place}: {what} ({reason})")));
        }
    }
    assert_none_found(found, "banned in model");
}

/// Several nodes, clients and clusters live in one process in tests and in the simulation.
#[test]
fn nodes_and_clients_have_no_process_wide_state() {
    let sources = sources();
    let (mut found, mut seen) = (Vec::new(), BTreeSet::new());
    for source in sources.iter().filter(|source| WITHOUT_STATICS.contains(&source.crate_dir())) {
        for (at, line) in source.product() {
            let line = line.trim_start();
            let item = ["pub ", "pub(crate) ", "pub(super) "].iter().find_map(|public| line.strip_prefix(public));
            let item = item.unwrap_or(line);
            let process_wide =
                item.starts_with("static ") || line.contains("thread_local!") || line.contains("lazy_static!");
            if !process_wide {
                continue;
            }
            match STATICS.iter().find(|(path, begins)| source.path == *path && line.starts_with(begins)) {
                Some(allowed) => drop(seen.insert(*allowed)),
                None => found.push(format!("{}:{at}: {line}", source.path)),
            }
        }
    }
    assert_none_found(found, "state of the process");
    assert_eq!(seen.len(), STATICS.len(), "every entry of STATICS must still be found in the code");
}

/// Floats may round differently on other machines, and replicas would then diverge.
#[test]
fn nothing_that_replicas_decide_is_a_float() {
    let sources = sources();
    let mut decides =
        sources.iter().filter(|source| DETERMINISTIC_PATHS.iter().any(|place| source.path.starts_with(place)));
    let floats = |source: &Source| -> Vec<String> {
        let lines = source.product().into_iter();
        let floats = lines
            .filter(|(_, line)| (line.contains("f64") || line.contains("f32")) && !line.contains(ALLOWED_FLOAT_USE));
        floats.map(|(at, line)| format!("{}:{at}: {}", source.path, line.trim())).collect()
    };
    assert!(decides.clone().count() > 10, "the rules have moved");
    assert_none_found(decides.by_ref().flat_map(floats).collect(), "floats in what replicas decide");
    let scores = sources.iter().find(|source| source.path == "crates/model/src/screening/screen.rs").unwrap();
    assert!(!floats(scores).is_empty(), "the search finds what it looks for");
}

/// Product code may not even name a feature level, since a variable or a helper would hide the comparison.
#[test]
fn product_code_tests_for_features_instead_of_comparing_levels() {
    // `FIRST` and `NEWEST` are only the ends of the range of levels, and `ERROR` is a level of `tracing`.
    let allowed = ["FIRST", "NEWEST", "ERROR"];
    let word = |c: char| c.is_alphanumeric() || c == '_';
    let names_a_level = |line: &str| {
        line.match_indices("Level::").any(|(at, prefix)| {
            let name = line[at + prefix.len()..].split(|c: char| !word(c)).next().unwrap();
            !line[..at].ends_with(word) && name.starts_with(char::is_uppercase) && !allowed.contains(&name)
        })
    };
    assert!(names_a_level("level >= Level::LEAN") && !names_a_level("Level::told(1).has(Feature::Pipes)"));
    let mut found = Vec::new();
    let command_files = ["released", "later", "spec"].map(|file| format!("crates/model/src/command/{file}.rs"));
    for source in sources().iter().filter(|source| !command_files.contains(&source.path)) {
        let lines = source.product().into_iter().filter(|(_, line)| names_a_level(line));
        found.extend(lines.map(|(at, line)| format!("{}:{at}: {}", source.path, line.trim())));
    }
    assert_none_found(found, "use `level.has(Feature::X)`; see `cluster/feature.rs`");
}

/// A mistyped key reads as null and raises no error, so screens use messages and views. The exceptions handle JSON whose
/// shape comes from a schema, a descriptor or a stored file.
#[test]
fn screens_do_not_look_up_json_by_key() {
    let generic = [
        "api_docs/mod.rs",
        "api_docs/reference.rs",
        "audit/rebuilt.rs",
        "batch/answer.rs",
        "cases/draft.rs",
        "interfaces/declare.rs",
        "records/describe.rs",
        "records/input.rs",
    ];
    let ends_a_value = |c: char| c.is_alphanumeric() || "_)]?".contains(c);
    let looks_up = |line: &str| {
        let is_index = |at: usize| {
            let after_key = line[at + 2..].trim_start_matches(|c: char| c.is_alphanumeric() || "_-.".contains(c));
            line[..at].ends_with(ends_a_value) && after_key.starts_with("\"]")
        };
        line.contains(".pointer(") || line.match_indices("[\"").any(|(at, _)| is_index(at))
    };
    assert!(looks_up(r#"page["items"]"#) && looks_up(r#"load()?["id"]"#) && !looks_up(r#"for it in ["a", "b"]"#));
    assert!(!looks_up(r#"field.strip_prefix("accounts[")?.split_once("].")"#));
    let mut found = Vec::new();
    for source in sources() {
        let screen = source.path.strip_prefix("crates/portal/src/screens/");
        if screen.is_some_and(|path| !generic.contains(&path) && !path.ends_with("_test.rs")) {
            let lines = source.product().into_iter().filter(|(_, line)| looks_up(line));
            found.extend(lines.map(|(at, line)| format!("{}:{at}: {}", source.path, line.trim())));
        }
    }
    assert_none_found(found, "use a generated message, or a view that derives `Serialize`");
}

/// Only `compat/handles.rs` knows which tables have methods in `View` and variants in `Write`.
#[test]
fn rules_use_one_storage_api() {
    let word = |c: char| c.is_alphanumeric() || c == '_';
    let bypasses_handles = |line: &str| {
        let has = |prefix: &str, is_wrong: fn(&str) -> bool| {
            line.match_indices(prefix)
                .any(|(at, _)| !line[..at].ends_with(word) && is_wrong(&line[at + prefix.len()..]))
        };
        has("Write::", |rest| rest.starts_with(char::is_uppercase))
            || has("view.", |rest| !rest.starts_with("state(") && !rest.starts_with("level("))
            || has("tables::", |_| true)
    };
    assert!(
        ["Write::PutRole(role)", "view.role(id)?", "use crate::storage::tables::ROLES;"]
            .into_iter()
            .all(bypasses_handles)
    );
    assert!(!bypasses_handles("ROLES.read(view, id)?") && !bypasses_handles("view.level()?"));
    let (mut found, mut checked) = (Vec::new(), 0);
    for source in sources().iter().filter(|source| source.path.starts_with("crates/model/src/command/")) {
        let lines = source.product().into_iter().filter(|(_, line)| bypasses_handles(line));
        found.extend(lines.map(|(at, line)| format!("{}:{at}: {}", source.path, line.trim())));
        checked += 1;
    }
    assert!(checked > 100, "{checked} files of rules");
    assert_none_found(found, "use the table's handle from `storage::handles`; see CONTRIBUTING.md");
}

#[test]
fn no_break_of_a_released_interface_is_excused() {
    let lines = include_str!("../../../formats/exceptions.txt").lines();
    let excused = lines.filter(|line| !line.is_empty() && !line.starts_with('#'));
    assert_none_found(
        excused.map(str::to_string).collect(),
        "add beside the released type instead; see CONTRIBUTING.md",
    );
}

#[test]
fn every_file_begins_with_a_module_comment() {
    let uncommented = sources().into_iter().filter(|source| !source.text.starts_with("//! "));
    assert_none_found(uncommented.map(|source| source.path).collect(), "files that do not begin with `//! `");
}

#[test]
fn every_test_that_a_document_names_is_there() {
    let sources = sources();
    let word = |c: char| c.is_alphanumeric() || c == '_';
    let mut test_identifiers = BTreeSet::new();
    for source in &sources {
        let product: BTreeSet<usize> = source.product().into_iter().map(|(at, _)| at).collect();
        let tests = source.code().filter(|(at, _)| !product.contains(at));
        test_identifiers.extend(tests.flat_map(move |(_, line)| line.split(move |c: char| !word(c))));
    }
    let mut gone = Vec::new();
    for (document, least) in DOCUMENTS_CITING_TESTS {
        let text = std::fs::read_to_string(workspace_root().join(document)).unwrap();
        let names = text.split('`').skip(1).step_by(2).filter(|name| name.chars().all(word));
        let tests: BTreeSet<&str> = names.filter(|name| name.split('_').count() >= TEST_NAME_WORDS_MIN).collect();
        assert!(tests.len() >= least, "{document} names {} tests", tests.len());
        gone.extend(tests.difference(&test_identifiers).map(|name| format!("{document}: {name}")));
    }
    assert_none_found(gone, "tests that are named and are not there");
}

#[test]
fn every_third_party_dependency_has_a_reason_and_is_declared_once() {
    let text = std::fs::read_to_string(workspace_root().join("Cargo.toml")).unwrap();
    let (_, rest) = text.split_once("[workspace.dependencies]").unwrap();
    let section = rest.split("\n[").next().unwrap();
    let dependencies = section.lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
    let (ours, third): (Vec<&str>, Vec<&str>) = dependencies.partition(|line| line.contains("path = "));
    assert!(ours.len() >= 6 && third.len() > 30, "{} and {}", ours.len(), third.len());
    let bare = third.iter().filter(|line| line.split_once(" # ").is_none_or(|(_, reason)| reason.trim().len() < 4));
    assert_none_found(bare.map(|line| line.to_string()).collect(), "dependencies without a reason");
    let mut elsewhere = Vec::new();
    for member in members() {
        let manifest = std::fs::read_to_string(member.join("Cargo.toml")).unwrap();
        let mut in_dependencies = false;
        for line in manifest.lines() {
            if line.starts_with('[') {
                in_dependencies = line.contains("dependencies");
            } else if in_dependencies && line.contains('=') && !line.contains("workspace") {
                elsewhere.push(format!("{}: {line}", member.display()));
            }
        }
        if !manifest.contains("[lints]\nworkspace = true") {
            elsewhere.push(format!("{}: no [lints] workspace = true", member.display()));
        }
    }
    assert_none_found(elsewhere, "versions outside the workspace's list");
}

/// Test builds have inert hooks for injected bugs. A default build and a build for packaging must not have them.
#[test]
fn the_node_is_built_with_storage_and_without_known_bugs() {
    let has_hooks = |packages: &[&str]| {
        let mut cargo = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
        cargo.args(["tree", "--locked", "--edges", "normal", "--format", "{p} {f}"]).args(packages);
        let tree = String::from_utf8(cargo.current_dir(workspace_root()).output().unwrap().stdout).unwrap();
        assert!(tree.contains("portcullis-model") && tree.contains("librocksdb-sys"), "{tree}");
        tree.contains("known-bugs")
    };
    assert!(!has_hooks(&[]) && !has_hooks(&["-p", "portcullis-node", "-p", "portcullis-cli"]));
    assert!(has_hooks(&["--workspace"]));

    let others =
        sources().into_iter().filter(|source| source.crate_dir() != "chaos" && !source.path.ends_with("tidy.rs"));
    let users = others
        .filter(|source| source.path != "crates/model/src/base/known_bugs.rs" && source.text.contains("known_bugs"));
    assert_none_found(
        users.flat_map(|source| [source.names("plant"), source.names("inject")].concat()).collect(),
        "only the simulation injects a bug",
    );

    // scripts/package relies on this list.
    let run = Command::new(binary("portcullis-node")).args(["--version", "--output", "json"]).output().unwrap();
    let version: Value = serde_json::from_slice(&run.stdout).unwrap();
    let features: &[&str] =
        if model::base::known_bugs::COMPILED_IN { &["rocksdb", "known-bugs"] } else { &["rocksdb"] };
    assert_eq!(version["features"], serde_json::json!(features), "{version}");
}

#[test]
fn the_table_of_two_person_rules_is_what_the_commands_declare() {
    use model::command::leniency::{Way, commands_of};
    let page = include_str!("../../../docs/security/model.md");
    let section = page.split("\n## ").find(|section| section.starts_with("Two-person rules")).unwrap();
    let row = |line: &str| {
        let cells = Vec::from_iter(line.trim_matches(['|', ' ']).split(" | "));
        (cells[0].trim_matches('`').to_string(), cells[2].starts_with("Two"), cells[3].to_string())
    };
    let documented = Vec::from_iter(section.lines().filter(|line| line.starts_with("| `")).map(row));
    let declared = |way: &Way| (way.to_string(), way.takes_two(), Vec::from_iter(commands_of(*way)).join(", "));
    assert_eq!(documented, Vec::from_iter(Way::ALL.iter().map(declared)));
}
