//! The classes of admission that a lane offers. A lane never waits for the table: it uses the portal's last copy, which is
//! the built-in table until the cluster has answered.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use client::convert::reference::entry_from;
use client::v1;
use model::access::reference::{Entry, TableName, built_in};
use model::records::admission::class_of_nationality;
use serde_json::{Value, json};
use tokio::time::Instant;

use crate::screens::records::{items, text};
use crate::web::Cx;

const TABLE: TableName = TableName::ClassesOfAdmission;
const REFRESH: Duration = Duration::from_secs(60);

/// The portal's copy of the table, and when it was last asked for.
pub struct Classes(Mutex<(Vec<Entry>, Option<Instant>)>);

impl Default for Classes {
    fn default() -> Self {
        Self(Mutex::new((built_in(TABLE).entries, None)))
    }
}

impl Classes {
    fn lock(&self) -> MutexGuard<'_, (Vec<Entry>, Option<Instant>)> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Asks for the table in the background, if the copy is old.
pub fn refresh(cx: &Cx) {
    let is_due = {
        let asked = &mut cx.portal.classes.lock().1;
        asked.take_if(|at| at.elapsed() >= REFRESH);
        let is_due = asked.is_none();
        asked.get_or_insert_with(Instant::now);
        is_due
    };
    let Some(client) = is_due.then(|| cx.client().ok()).flatten() else { return };
    let portal = cx.portal.clone();
    drop(tokio::spawn(async move {
        if let Ok(table) = client.table(v1::GetTableRequest { table: TABLE.to_string(), ..Default::default() }).await {
            portal.classes.lock().0 = table.entries.into_iter().filter_map(|it| entry_from(it).ok()).collect();
        }
    }));
}

/// The classes in force, as pairs of code and label.
pub fn options(cx: &Cx) -> Value {
    refresh(cx);
    let (copy, today) = (cx.portal.classes.lock(), cx.now().day());
    let in_force = copy.0.iter().filter(|entry| today.is_none_or(|today| entry.is_in_force(today)));
    in_force.map(|entry| json!([entry.code, format!("{}: {}", entry.code, entry.text)])).collect()
}

/// Adds what the decision form needs to a page's values: the classes, and each traveller's preset.
pub fn offer(cx: &Cx, mut values: Value) -> Value {
    let preset = |traveller: &Value| {
        let scanned = || model::identity::mrz::read(text(&traveller["mrz"]), cx.now()).ok()?.nationality;
        let typed = Some(text(&traveller["nationality"]).to_string()).filter(|it| !it.is_empty());
        typed.or_else(scanned).as_deref().and_then(class_of_nationality).unwrap_or_default()
    };
    let presets: Vec<&str> = items(&values["encounter"]["party"]["travellers"]).iter().map(preset).collect();
    values["admission"] = json!({ "classes": options(cx), "presets": presets });
    values
}
