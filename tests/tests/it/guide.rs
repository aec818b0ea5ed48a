//! Runs the commands of the tutorials and the quick start on a new playground, and compares the output that they show.

use std::collections::BTreeMap;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use model::access::screening_profile::{NO_PORT, banner_digest_at};
use model::base::ids::to_hex;
use portcullis_tests::{Installation, Playground, PlaygroundOptions, binary, wait_for, workspace_root};

use crate::inspector::blocks;

/// The time within which output shown as "a moment later" must appear.
const SOON: Duration = Duration::from_secs(20);
/// The fewest commands that a tutorial must have, which shows that its page was parsed.
const COMMANDS_MIN: usize = 10;

/// The ids that this run produced, keyed by the page's `$NAME` placeholders.
type Names = BTreeMap<String, String>;

/// A command, and the lines of its answer that the page shows.
struct Step<'a> {
    command: String,
    shown: Vec<&'a str>,
}

fn steps(block: &str) -> Vec<Step<'_>> {
    let mut steps: Vec<Step<'_>> = Vec::new();
    for line in block.lines() {
        if let Some(command) = line.strip_prefix("$ ") {
            steps.push(Step { command: command.to_string(), shown: Vec::new() });
            continue;
        }
        let step = steps.last_mut().unwrap_or_else(|| panic!("an answer to no command: {line}"));
        if step.command.ends_with('\\') {
            step.command.push('\n');
            step.command.push_str(line);
        } else {
            step.shown.push(line);
        }
    }
    steps
}

/// Matches an output line against the page's line, and returns the updated names. `...` matches any text, and `$NAME`
/// an id that is the same wherever that name occurs.
fn match_line(shown: &str, output: &str, names: &Names) -> Option<Names> {
    if let Some(shown) = shown.strip_prefix("...") {
        let mut offsets = output.char_indices().map(|(at, _)| at).chain([output.len()]);
        return offsets.find_map(|at| match_line(shown, &output[at..], names));
    }
    if let Some(shown) = shown.strip_prefix('$') {
        let (name, shown) = shown.split_at(shown.find(|c: char| !c.is_ascii_uppercase()).unwrap_or(shown.len()));
        let (id, output) = output.split_at(output.find(|c: char| !c.is_ascii_hexdigit()).unwrap_or(output.len()));
        if id.is_empty() || names.get(name).is_some_and(|known| known != id) {
            return None;
        }
        let mut names = names.clone();
        names.insert(name.to_string(), id.to_string());
        return match_line(shown, output, &names);
    }
    match (shown.chars().next(), output.chars().next()) {
        (None, None) => Some(names.clone()),
        (Some(one), Some(other)) if one == other => {
            match_line(&shown[one.len_utf8()..], &output[one.len_utf8()..], names)
        }
        _ => None,
    }
}

/// The updated names after an output, or the first line of the page that the output lacks.
fn match_output<'a>(shown: &[&'a str], output: &str, names: &Names) -> Result<Names, &'a str> {
    let (mut lines, mut names) = (output.lines(), names.clone());
    for wanted in shown.iter().copied().filter(|line| *line != "...") {
        names = lines.find_map(|line| match_line(wanted, line.trim_end(), &names)).ok_or(wanted)?;
    }
    Ok(names)
}

fn read(page: &str) -> String {
    std::fs::read_to_string(workspace_root().join("docs/start").join(page)).unwrap()
}

/// Runs a tutorial from its first command to its last.
fn follow(playground: &Playground, page: &str) {
    let commands = run(playground, page, &read(&format!("tutorials/{page}")));
    assert!(commands >= COMMANDS_MIN, "{page} has {commands} commands");
}

/// Runs the commands in a text on a playground, and compares their output. Returns how many there were.
fn run(playground: &Playground, page: &str, text: &str) -> usize {
    let dir = playground.path("reader");
    std::fs::create_dir(&dir).unwrap();
    let shell = || {
        // A human reader is slower than replication, so wait for it.
        playground.caught_up();
        let mut bash = playground.on_its_clock(Command::new("bash"));
        bash.env("PORTCULLIS_CONTEXT", playground.data_dir().join("context.json"));
        bash
    };
    run_in(&dir, &shell, page, text)
}

/// The same in a directory. `shell` prepares a `bash` for each command.
fn run_in(dir: &Path, shell: &dyn Fn() -> Command, page: &str, text: &str) -> usize {
    let programs = binary("portcullis").parent().unwrap().display().to_string();
    let path = format!("{programs}:{}", std::env::var("PATH").unwrap());
    let (mut names, mut commands) = (Names::new(), 0);
    for block in blocks(text) {
        if let Some(file) = block.info.strip_prefix("python ") {
            std::fs::write(dir.join(file), &block.text).unwrap();
            continue;
        }
        let (patience, succeeds) = match block.info {
            "console" => (Duration::ZERO, true),
            "console fails" => (Duration::ZERO, false),
            // Results that others see a moment later. Such commands are repeated, so they must change nothing.
            "console soon" => (SOON, true),
            // Commands that keep running or reach the internet.
            "sh" => continue,
            info => panic!("unknown code block type `{info}` in {page}"),
        };
        for Step { command, shown } in steps(&block.text) {
            let begun = Instant::now();
            let (comparison, printed) = wait_for(&command, SOON * 2, || {
                let mut bash = shell();
                bash.args(["-u", "-o", "pipefail", "-c", &format!("exec 2>&1\n{command}")]).current_dir(dir);
                bash.env("PATH", &path);
                bash.env("PYTHONPATH", workspace_root().join("clients/python")).env("PYTHONDONTWRITEBYTECODE", "1");
                let output = bash.envs(&names).stdin(Stdio::null()).output().unwrap();
                let printed = String::from_utf8_lossy(&output.stdout).into_owned();
                assert_eq!(output.status.success(), succeeds, "{page}: {command}\n{printed}");
                let comparison = match_output(&shown, &printed, &names);
                (comparison.is_ok() || begun.elapsed() >= patience).then_some((comparison, printed))
            });
            names = comparison.unwrap_or_else(|line| panic!("{page}: the output lacks `{line}`: {command}\n{printed}"));
            commands += 1;
        }
    }
    commands
}

#[test]
fn the_quick_start_screens_a_traveller() {
    let text = read("quick-start.md");
    let section = text.split("\n## ").find(|section| section.starts_with("Screen a traveller")).unwrap();
    assert_eq!(run(&Playground::start(), "quick-start.md", section), 4);
}

#[test]
fn a_screening_team_gets_from_an_empty_folder_to_a_report() {
    let (mut site, text) = (Installation::empty(), read("tutorials/screening.md"));
    let (dir, ports) = (site.dir(), site.port_range());
    let shell = || {
        let mut bash = Command::new("bash");
        bash.env_remove("PORTCULLIS_CONTEXT").env("PORTCULLIS_PORTS", &ports);
        bash
    };
    let (install, rest) = text.split_once("\n## Load a list").unwrap();
    assert_eq!(run_in(&dir, &shell, "screening.md", install), 1);
    site.start();
    let ready = site.ready();
    for user in ["ann", "bob"] {
        site.cli_as(user).run(&["login", "--acknowledge", &to_hex(&banner_digest_at(NO_PORT))]).ok();
    }
    assert!(run_in(&dir, &shell, "screening.md", rest) >= COMMANDS_MIN, "{ready}");
    site.stop();
}

#[test]
fn an_officers_day_goes_as_its_page_says() {
    follow(&Playground::start_on_a_fixed_date(), "officer.md");
}

#[test]
fn an_analysts_day_goes_as_its_page_says() {
    follow(&Playground::start(), "analyst.md");
}

#[test]
fn a_supervisors_day_goes_as_its_page_says() {
    follow(&Playground::start(), "supervisor.md");
}

#[test]
fn a_partners_first_hour_of_json_over_http_goes_as_its_page_says() {
    follow(&Playground::start(), "partner.md");
}

#[test]
fn the_programs_of_the_python_tutorial_print_what_its_page_says() {
    let mut playground = Playground::prepare(PlaygroundOptions::default());
    playground.start_with_flags(&["--portal-port", "0"]);
    assert_eq!(run(&playground, "python.md", &read("tutorials/python.md")), 2);
}

#[test]
fn a_line_must_match_the_page_except_for_its_placeholders() {
    let names = Names::from([("A".to_string(), "0a".to_string())]);
    for (shown, output, expected_match) in [
        ("GO", "GO", true),
        ("GO", "GO ", false),
        ("GO", "NOT", false),
        ("", "GO", false),
        ("...", "", true),
        ("REFER ... %  Ann", "REFER   98 %  Ann", true),
        ("REFER ... %  Ann", "REFER   98 %  Anna", false),
        ("created $A version 1", "created 0a version 1", true),
        ("created $A version 1", "created 0b version 1", false),
        ("$B of $B", "0b of 0b", true),
        ("$B of $B", "0b of 0c", false),
        ("$B", "who", false),
    ] {
        assert_eq!(match_line(shown, output, &names).is_some(), expected_match, "{shown} / {output}");
    }
    let output = "one 0b\ntwo\nthree";
    let known = match_output(&["one $B", "...", "three"], output, &names).expect("the output matches");
    assert_eq!((known["A"].as_str(), known["B"].as_str()), ("0a", "0b"));
    assert_eq!(match_output(&["three", "two"], output, &names), Err("two"), "in their order");
}
