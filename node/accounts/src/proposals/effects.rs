//! Tells the approver of a waiting change what it does to the present state.

use std::collections::BTreeSet;

use model::access::function::Function;
use model::access::reference::entry_rules::RulesChange;
use model::access::reference::{Entry, TableName, built_in};
use model::access::two_person::approves;
use model::access::waiting::{Change, Power};
use model::records::record::Stamp;
use model::screening::loosening::Replacement;
use model::screening::policy::{Policy, Weighing};
use model::screening::screen::THRESHOLD_DEFAULT;
use model::storage::tables::ENTRY_RULES;
use raft::machine::State;
use raft::storage::Result;

use super::shown::joined;

/// More sentences than this would not be read.
const SENTENCES_MAX: usize = 20;

pub(super) fn summary(change: &Change) -> String {
    match change {
        Change::Policies(it) => format!("Loosen the matching policies (version {})", it.version),
        Change::Classes(_) => "Loosen the classes of admission".into(),
        Change::EntryRules((RulesChange::Replace(_), _)) => "Replace the entry rules".into(),
        Change::EntryRules((RulesChange::Switch(_), _)) => "Switch the entry rules off".into(),
        Change::EntryRules((RulesChange::Clear(kinds), _)) => format!("Clear the mark that there is {kinds}"),
        Change::EntryRules((RulesChange::Declare(kinds), _)) => format!("Set the mark that there is {kinds}"),
        Change::SourceLimit((_, source, 100..)) => format!("Remove the change limit of {source}"),
        Change::SourceLimit((_, source, percent)) => format!("Raise the change limit of {source} to {percent}%"),
        Change::Grant((user, Power::Role(role))) => format!("Grant {user} the role {role}"),
        Change::Grant((user, Power::Function(function))) => format!("Grant {user} the function {function}"),
        Change::Grant((user, Power::Assignment((function, _, to)))) => {
            format!("Grant {user} the function {function} until {}", to.rfc3339_seconds())
        }
        Change::Role((role, ..)) => format!("Add functions to the role {role}"),
    }
}

pub(super) fn effects(state: State<'_>, change: &Change) -> Result<Vec<String>> {
    let mut sentences = match change {
        Change::Policies(next) => {
            let before = state.0.policies()?.unwrap_or_default();
            let advice = "`portcullis lookout matcher compare` shows which matches of your own queries are lost.";
            before.loosenings(next).iter().map(replaced).chain([advice.into()]).collect()
        }
        Change::Classes((entries, _)) => of_classes(state, entries)?,
        Change::EntryRules((RulesChange::Replace(entries), _)) => of_entry_rules(state, entries)?,
        Change::EntryRules((RulesChange::Switch(_), _)) => {
            vec!["WARNING: no inspection then checks whether a traveller may enter.".into()]
        }
        Change::EntryRules((RulesChange::Declare(_), _)) => Vec::new(),
        Change::EntryRules((RulesChange::Clear(_), _)) => {
            vec!["WARNING: a traveller who lacks such a paper then gets GO, until a feed delivers a valid one.".into()]
        }
        Change::SourceLimit((_, _, percent)) => {
            vec![format!("One importer can then remove or weaken {percent}% of its entries a day without approval.")]
        }
        Change::Grant((user, power)) => {
            let functions = match power {
                Power::Role(id) => state.0.role(id)?.map(|role| role.functions).unwrap_or_default(),
                Power::Function(function) | Power::Assignment((function, ..)) => [*function].into(),
            };
            let mut sentences = gains(user.as_str(), &functions);
            sentences.extend(state.0.last_reset(user)?.map(|Stamp { by, at }| {
                let at = at.rfc3339_seconds();
                format!("{by} issued the account's last invitation, at {at}. Check with {user} that they used it themselves.")
            }));
            sentences
        }
        Change::Role((id, functions, _)) => {
            let before = state.0.role(id)?.map(|role| role.functions).unwrap_or_default();
            gains("Every holder of the role", &(functions - &before))
        }
    };
    if sentences.len() > SENTENCES_MAX {
        let more = sentences.split_off(SENTENCES_MAX).len();
        sentences.push(format!("WARNING: there are {more} more such changes."));
    }
    Ok(sentences)
}

fn gains(who: &str, functions: &BTreeSet<Function>) -> Vec<String> {
    let second = Vec::from_iter(functions.iter().copied().filter(|it| approves(*it)));
    let warning = format!("WARNING: {who} can then be the second person for {}.", joined(&second, ", "));
    [format!("{who} gains {}.", joined(functions, ", "))]
        .into_iter()
        .chain((!second.is_empty()).then_some(warning))
        .collect()
}

fn replaced(Replacement { before, after }: &Replacement<'_>) -> String {
    format!("WARNING: matches may be lost where {} gives way to {}.", described(*before), described(*after))
}

fn described(policy: Option<&Policy>) -> String {
    let Some(Policy { name, lists, purposes, threshold, weighing }) = policy else {
        return format!("the default policy (threshold {})", THRESHOLD_DEFAULT.fraction());
    };
    let Weighing { birth_date, nationality, weak_aliases } = *weighing;
    let lists = if lists.is_empty() { "all lookouts".into() } else { joined(lists, " and ") };
    let purposes = if purposes.is_empty() { "all purposes".into() } else { joined(purposes, " and ") };
    let ignored = [(birth_date, "birth dates"), (nationality, "nationalities"), (weak_aliases, "weak aliases")];
    let ignored = ignored.into_iter().filter(|(is_weighed, _)| !is_weighed).map(|(_, field)| format!(", no {field}"));
    format!("the policy {name} ({lists}, {purposes}, threshold {}{})", threshold.fraction(), String::from_iter(ignored))
}

fn of_entry_rules(state: State<'_>, entries: &[Entry]) -> Result<Vec<String>> {
    fn find<'a>(entries: &'a [Entry], code: &str) -> Option<&'a Entry> {
        entries.iter().find(|it| it.code == code)
    }
    let described = |entry: &Entry| {
        let dates = [("valid_from", entry.valid_from), ("valid_until", entry.valid_until)];
        let dates = dates.into_iter().filter_map(|(name, day)| Some(format!("{name} {}", day?)));
        Vec::from_iter(entry.fields.iter().map(|(name, value)| format!("{name} {value}")).chain(dates)).join("; ")
    };
    let before = ENTRY_RULES.get(state.0, &())?.unwrap_or_default().entries();
    let mut sentences = Vec::new();
    for entry in entries {
        let (code, now) = (&entry.code, described(entry));
        match find(&before, code) {
            None => sentences.push(format!("WARNING: the row {code} is new: {now}.")),
            Some(old) if old != entry => {
                sentences.push(format!("WARNING: the row {code} goes from \"{}\" to \"{now}\".", described(old)));
            }
            Some(_) => {}
        }
    }
    let (kept, removed): (Vec<&Entry>, Vec<&Entry>) = before.iter().partition(|it| find(entries, &it.code).is_some());
    sentences.extend(removed.iter().map(|it| format!("WARNING: the row {} is removed.", it.code)));
    let new_order = entries.iter().map(|it| &it.code).filter(|code| find(&before, code).is_some());
    if kept.iter().map(|it| &it.code).ne(new_order) {
        sentences.push("WARNING: the order of the rows changes, and earlier rows are preferred.".into());
    }
    Ok(sentences)
}

fn of_classes(state: State<'_>, entries: &[Entry]) -> Result<Vec<String>> {
    let name = TableName::ClassesOfAdmission;
    let before = state.0.table(name)?.unwrap_or_else(|| built_in(name));
    let mut sentences = Vec::new();
    for (code, fields) in before.loosened_classes(entries) {
        let (old, new) = (before.entry(&code), entries.iter().find(|it| it.code.eq_ignore_ascii_case(&code)));
        for field in fields {
            let value = |entry: Option<&Entry>| {
                entry.and_then(|it| it.fields.get(field)).cloned().unwrap_or_else(|| "its built-in value".into())
            };
            sentences.push(format!(
                "WARNING: in the class {code}, {field} goes from {} to {}.",
                value(old),
                value(new)
            ));
        }
    }
    Ok(sentences)
}
