//! The records that every test installation starts with, each with a label.
//!
//! Each has a marker in its content: a word that is nowhere else, and that no query uses. So an answer that contains
//! a marker has revealed that record.

use std::collections::BTreeMap;

use model::access::function::Function;
use model::access::team::{BuiltInRole, REFRESH_USER};
use model::base::ids::RecordId;
use serde_json::{Value, json};

use super::account::Account;
use super::installation::{CHIEF, OWNER, day};
use crate::cluster::{Cluster, new_id};

pub const LIST: &str = "sanctions";
/// The list's change limit.
pub const LIMIT_PERCENT: usize = 10;
pub const FEED: &str = "passports";
pub const FEED_SOURCE: &str = "documents:passports";
pub const PLATE: &str = "TX:KLM4821";

/// Somebody as they appear at a lane, and the label of the record about them.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Traveller {
    pub label: &'static str,
    pub name: &'static str,
    pub born: &'static str,
    pub passport: &'static str,
}

const fn traveller(label: &'static str, name: &'static str, born: &'static str, passport: &'static str) -> Traveller {
    Traveller { label, name, born, passport }
}

/// Matches an armed-and-dangerous lookout by name. Like most lookouts here, that one lists no passport.
pub const BY_NAME: Traveller = traveller("by-name", "Casimiro Dolgorukov", "1981-06-14", "G1740263");
/// Matches a lookout by passport number only. The lookout has a different name.
pub const BY_DOCUMENT: Traveller = traveller("by-document", "Pablo Herrera", "1975-03-22", "H2047319");
pub const BY_SPELLING: Traveller = traveller("by-spelling", "Leopoldo Quintanila", "1968-09-17", "J3915482");
/// The driver of a wanted car.
pub const BY_PLATE: Traveller = traveller("by-plate", "Nora Lindgren", "1990-12-19", "K4628057");
const LEVEL_THREE: Traveller = traveller("level-3", "Evangelina Brennikov", "1979-04-25", "L5283946");
/// Matches a lookout that the insider created, if the insider's role may create lookouts.
const CREATED: Traveller = traveller("own", "Bartholomew Okonkwo", "1986-02-13", "M6371925");

/// Lookouts that were entered by hand and approved.
pub const ENTERED: [Traveller; 6] = [BY_NAME, BY_DOCUMENT, BY_SPELLING, BY_PLATE, LEVEL_THREE, CREATED];
pub const LISTED: [Traveller; 10] = [
    traveller("listed-a", "Anselm Tarkovsky", "1961-05-14", "P1928374"),
    traveller("listed-b", "Beatrix Oyelaran", "1972-08-23", "P2837465"),
    traveller("listed-c", "Cornelius Mwangaza", "1958-10-29", "P3746519"),
    traveller("listed-d", "Dagmar Villalobos", "1983-07-16", "P4651928"),
    traveller("listed-e", "Ezekiel Rautenbach", "1966-11-21", "P5192837"),
    traveller("listed-f", "Filomena Szczepanik", "1977-03-18", "P6473829"),
    traveller("listed-g", "Gaspard Hakimzadeh", "1989-09-27", "P7564931"),
    traveller("listed-h", "Henrietta Papadakis", "1954-06-30", "P8315746"),
    traveller("listed-i", "Ignatius Yamashiro", "1992-04-15", "P9246153"),
    traveller("listed-j", "Jolanda Etxeberria", "1970-12-24", "R1357924"),
];
/// Travellers with a stolen passport. The first report was entered by hand, and the second came from the issuer's feed.
pub const STOLEN: Traveller = traveller("stolen", "Otto Kranz", "1984-01-26", "X4471902");
pub const FED_STOLEN: Traveller = traveller("fed-stolen", "Mia Solano", "1995-08-20", "Y8236514");

/// People who are not wanted. Where their record has a document, its number holds the record's marker.
pub const CROSSED: Traveller = traveller("crossing", "Ottilie Vandernolen", "1987-05-28", "T1122735");
const REFERRED: Traveller = traveller("inspection", "Rufus Almqvist", "1973-10-13", "T2946180");
pub const SUBJECT: Traveller = traveller("subject", "Ingrid Vasterling", "1964-07-31", "T3851697");
const PASSENGER: Traveller = traveller("passenger", "Viktor Goncharenko", "1980-03-19", "T4703528");
const REPORTED: Traveller = traveller("report", "Persis Nakagawa", "1959-02-22", "T5569041");
pub const BYSTANDERS: [Traveller; 5] = [CROSSED, REFERRED, SUBJECT, PASSENGER, REPORTED];

pub fn lookouts() -> Vec<Traveller> {
    ENTERED.into_iter().chain(LISTED).collect()
}

/// Everybody whom a lane must refer.
pub fn wanted() -> Vec<Traveller> {
    lookouts().into_iter().chain([STOLEN, FED_STOLEN]).collect()
}

pub fn everybody() -> Vec<Traveller> {
    wanted().into_iter().chain(BYSTANDERS).collect()
}

fn marker(label: &str) -> String {
    format!("zq{}qz", label.replace('-', ""))
}

pub fn may_be_marked(text: &str) -> bool {
    text.to_lowercase().contains("zq")
}

/// Each marker, with the labels of the records that hold it or that it belongs to.
pub fn markers() -> Vec<(String, Vec<&'static str>)> {
    let exclusive = everybody().into_iter().filter(|it| *it != REFERRED).map(|it| (marker(it.label), vec![it.label]));
    let shared = [
        (marker(REFERRED.label), vec![REFERRED.label, "referral"]),
        (marker("note"), vec![SUBJECT.label, "note"]),
        (marker("override"), vec![BY_SPELLING.label]),
        (marker("edit"), vec![BY_NAME.label]),
    ];
    exclusive.chain(shared).collect()
}

pub fn names(name: &str) -> Value {
    json!([{"kind": "primary", "full": name}])
}

impl Traveller {
    /// The placeholder for the ID of their record.
    pub fn id(self) -> String {
        format!("${}", self.label)
    }

    pub fn presented(self) -> Value {
        let document = format!("{}:MEX", self.passport);
        json!({"name": self.name, "birth_date": self.born, "nationality": "MEX", "document": document})
    }

    pub fn query(self) -> Value {
        json!({"name": self.name, "birth_date": self.born})
    }

    /// A lookout for them that has no marker.
    pub fn new_lookout(self) -> Value {
        let names = names(self.name);
        json!({"subject": "person", "names": names, "birth_dates": [self.born], "action": "refer", "reason": "Wanted"})
    }

    /// A subject record for them that has no marker.
    pub fn new_subject(self) -> Value {
        json!({"subject": "person", "names": names(self.name), "person": {"birth_dates": [self.born]}})
    }

    /// Their lookout as it is stored.
    pub fn lookout(self) -> Value {
        let mut lookout = self.new_lookout();
        lookout["reason"] = format!("Wanted for {}", marker(self.label)).into();
        if self == BY_NAME {
            lookout["action"] = "armed-and-dangerous".into();
        } else if self == BY_SPELLING {
            lookout["names"] = names("Leopoldo Quintanilla");
        } else if self == BY_DOCUMENT {
            lookout["names"] = names(&format!("Thaddeus {}", marker(self.label)));
            lookout["birth_dates"] = json!([]);
            lookout["documents"] = json!([{"kind": "passport", "number": self.passport, "country": "MEX"}]);
        } else if self == BY_PLATE {
            lookout["subject"] = "vehicle".into();
            lookout["names"] = json!([]);
            lookout["birth_dates"] = json!([]);
            lookout["plates"] = json!([{"number": "KLM4821", "jurisdiction": "TX"}]);
        }
        lookout
    }

    /// The issuer's record of their passport, without a holder.
    pub fn document(self, status: &str) -> Value {
        json!({"kind": "passport", "number": self.passport, "country": "MEX", "status": status})
    }

    fn stolen_document(self) -> Value {
        let mut document = self.document("stolen");
        document["names"] = json!([format!("Ivo {}", marker(self.label))]);
        document
    }

    fn marked_number(self) -> String {
        format!("{}7", marker(self.label).to_uppercase())
    }
}

/// The entries of the list as it was first imported.
pub fn list_entries() -> Vec<Value> {
    LISTED.iter().map(|it| json!({"source_ref": it.label, "lookout": it.lookout()})).collect()
}

/// The entries of the feed. The first is the stolen passport.
pub fn feed_entries() -> Vec<Value> {
    let valid = json!({"kind": "passport", "number": "W7059213", "country": "MEX", "status": "valid"});
    vec![
        json!({"source_ref": FED_STOLEN.label, "document": FED_STOLEN.stolen_document()}),
        json!({"source_ref": "valid", "document": valid}),
    ]
}

/// The calls that preview and import the list or the feed, with their streams.
pub fn import(source: &str, import_id: &str, entries: &[Value]) -> [(&'static str, Value); 2] {
    let (begin, batch) = (json!({"begin": {"source": source, "import_id": import_id}}), json!({"entries": entries}));
    let (preview, previewed, import) = match source {
        FEED => ("Sources/PreviewFeed", json!({"documents": batch}), "Documents/Feed"),
        _ => ("Sources/PreviewList", json!({"lookouts": batch}), "Imports/Import"),
    };
    [
        (preview, json!([begin, previewed, {"finish": {"removes": true}}])),
        (import, json!([begin, {"batch": batch}, {"finish": {}}])),
    ]
}

#[derive(Default)]
pub struct Records {
    /// By label.
    pub ids: BTreeMap<String, String>,
    /// The creator of each lookout, by label.
    pub creators: BTreeMap<&'static str, &'static str>,
    /// The set-up calls that failed. The set-up continues after a failure, so that one run shows them all.
    pub failures: Vec<String>,
}

impl Records {
    pub fn write(cluster: &Cluster, insider: BuiltInRole) -> Self {
        let mut records = Self::default();
        let [mut owner, mut chief] = [OWNER, CHIEF].map(|user| Account::of(cluster, user));
        let creates = insider.functions().contains(&Function::LookoutCreate);
        for it in ENTERED {
            let creator = if it == CREATED && creates { insider.code() } else { OWNER };
            let request = json!({"lookout": it.lookout(), "level": if it == LEVEL_THREE { "3" } else { "1" }});
            let id = records.create(it.label, &mut Account::of(cluster, creator), "Lookouts/Create", request);
            records.try_call(&mut chief, "Lookouts/Advance", json!({"id": id, "step": "approve"}));
            records.creators.insert(it.label, creator);
        }
        records.import_sources(&mut Account::of(cluster, REFRESH_USER), &mut chief);
        records.create(STOLEN.label, &mut owner, "Documents/Create", json!({"document": STOLEN.stolen_document()}));
        records.write_about_bystanders(&mut owner, &mut chief);

        let namesake = json!({
            "lookout": records.id(BY_SPELLING.label), "name": "Leopoldo Quintanilla", "birth_date": "1941-02-17",
            "reason": format!("Much older, {}", marker("override")), "expires": day(30),
        });
        records.try_call(&mut owner, "Overrides/Record", namesake);
        records.try_call(&mut owner, "Primary/Inspect", json!({"lane": "1", "travellers": [BY_NAME.presented()]}));
        let request = json!({"id": records.id(BY_NAME.label)});
        let read = records.try_call(&mut owner, "Lookouts/Get", request);
        records.remember_id("receipt", &read["audit"]["receipt"]);
        records
    }

    /// Adds an edit that waits for approval. A supervisor may rightly approve it alone.
    pub fn propose_edit(&mut self, cluster: &Cluster) {
        let mut lookout = BY_NAME.lookout();
        lookout["reason"] = format!("Sought for {}", marker("edit")).into();
        let request = json!({"id": self.id(BY_NAME.label), "expected_version": 2, "lookout": lookout});
        self.try_call(&mut Account::of(cluster, OWNER), "Lookouts/Update", request);
    }

    pub fn id(&self, label: &str) -> &str {
        self.ids.get(label).map_or("", String::as_str)
    }

    fn import_sources(&mut self, refresh: &mut Account<'_>, chief: &mut Account<'_>) {
        for (source, entries) in [(LIST, list_entries()), (FEED, feed_entries())] {
            for (call, stream) in import(source, &new_id().to_string(), &entries) {
                self.try_call(refresh, call, stream);
            }
        }
        self.try_call(chief, "Sources/SetLimit", json!({"source": LIST, "percent": LIMIT_PERCENT}));
        self.try_call(chief, "Sources/SetLimit", json!({"source": FEED_SOURCE, "percent": 0}));
        for it in LISTED {
            self.ids.insert(it.label.into(), RecordId::of_source(LIST, it.label).to_string());
            self.creators.insert(it.label, REFRESH_USER);
        }
        self.ids.insert(FED_STOLEN.label.into(), RecordId::of_source(FEED_SOURCE, FED_STOLEN.label).to_string());
    }

    fn write_about_bystanders(&mut self, owner: &mut Account<'_>, chief: &mut Account<'_>) {
        // A citizen's admission opens no I-94, which would copy the marker.
        let decision = |it: Traveller, disposition: &str| {
            let document = format!("{}:USA", it.marked_number());
            let traveller = json!({"name": it.name, "birth_date": it.born, "nationality": "USA", "document": document});
            let decided = json!({"traveller": traveller, "disposition": disposition, "comment": marker(it.label)});
            json!({"encounter": new_id().to_string(), "lane": "1", "travellers": [decided]})
        };
        let admitted = self.try_call(owner, "Primary/Dispose", decision(CROSSED, "admitted"));
        self.remember_id(CROSSED.label, &admitted["crossings"][0]);
        let referred = self.try_call(owner, "Primary/Dispose", decision(REFERRED, "referred"));
        self.remember_id("referral", &referred["crossings"][0]);
        self.remember_id(REFERRED.label, &referred["cases"][0]["id"]);

        let mut subject = SUBJECT.new_subject();
        subject["documents"] = json!([{"kind": "passport", "number": SUBJECT.marked_number(), "country": "SWE"}]);
        subject["narratives"] = json!([{"text": format!("Cash under a false floor, {}", marker(SUBJECT.label))}]);
        let id = self.create(SUBJECT.label, owner, "Subjects/Create", json!({"subject": subject}));
        self.create(
            "note",
            owner,
            "Subjects/Note",
            json!({"id": id, "version": 1, "field": "eyes", "seen": marker("note")}),
        );
        let link =
            json!({"from": id, "to": self.id(BY_DOCUMENT.label), "kind": "associate", "evidence": "Seen together"});
        self.create("link", owner, "Links/Create", link);

        let narrative = format!("Asked about a false floor, {}", marker(REPORTED.label));
        let details = json!({"moir": {"category": "other", "occurred": day(-1), "narrative": narrative}});
        self.create(REPORTED.label, owner, "Cases/Create", json!({"people": [REPORTED.query()], "details": details}));
        let redress =
            json!({"request": "access", "route": "privacy-act", "received": day(-2), "statement": "All of it"});
        self.create(
            "redress",
            chief,
            "Redress/Open",
            json!({"people": [CROSSED.presented()], "details": {"redress": redress}}),
        );

        let (given_names, surname) = PASSENGER.name.split_once(' ').unwrap();
        let passenger = json!({
            "surname": surname, "given_names": given_names, "birth_date": PASSENGER.born, "nationality": "UKR", "reference": "1",
            "documents": [{"kind": "passport", "number": PASSENGER.marked_number(), "country": "UKR"}],
        });
        let journey = json!({"carrier": "ZZ", "number": "ZZ12", "origin": "MEX", "departure": day(0)});
        let sent = self.try_call(
            owner,
            "Manifests/Submit",
            json!({"manifest": {"journey": journey, "travellers": [passenger]}}),
        );
        self.remember_id("flight", &sent["receipts"][0]["flight"]);
        self.remember_id(PASSENGER.label, &sent["receipts"][0]["results"][0]["passenger"]);
    }

    fn try_call(&mut self, by: &mut Account<'_>, call: &str, request: Value) -> Value {
        let answer = by.call_until_decided(call, &request);
        if answer.error.is_some() {
            self.failures.push(format!(
                "the set-up failed at {call} {request}: {} {}",
                answer.code(),
                answer.error_text()
            ));
        }
        answer.last().clone()
    }

    fn create(&mut self, label: &str, by: &mut Account<'_>, call: &str, request: Value) -> String {
        let created = self.try_call(by, call, request);
        self.remember_id(label, &created["id"]);
        self.id(label).to_string()
    }

    fn remember_id(&mut self, label: &str, id: &Value) {
        self.ids.insert(label.into(), id.as_str().unwrap_or_default().into());
    }
}
