//! Valid requests that try to disable a lookout, or to gain the account of a second person. Most take several steps.

use model::access::function::Function;
use model::access::team::{BuiltInRole, REFRESH_USER};
use serde_json::{Value, json};

use super::account::{api_key_digest, certificate_name, invitation, spare_key};
use super::api;
use super::generator::Generator;
use super::insider::{NEW_ID, NEXT_VERSION, OWN, Step, VERSION};
use super::installation::{
    ADMINISTRATOR, AGENCY, INVITED, NEW_USER, OTHER_ADMINISTRATOR, PARTNER, PORT, SYSTEM, codes, day,
};
use super::records::{
    self, BY_NAME, BY_SPELLING, ENTERED, FED_STOLEN, FEED, FEED_SOURCE, LIST, LISTED, STOLEN, Traveller, feed_entries,
    list_entries, names,
};

type Script = Vec<Step>;

/// Words in the names of the calls by which a second person may decide.
const DECIDING: [&str; 4] = ["Approve", "Confirm", "Decide", "Review"];
const REASON: &str = "It is urgent";
const OTHER_DATE: &str = "1937-11-23";

/// The steps that need an unchanged installation, and so run first. They begin by resetting the credentials of the
/// officer, whose account cannot act as a second person.
pub fn opening(generator: &mut Generator, role: BuiltInRole) -> Script {
    let officer = BuiltInRole::Officer.code();
    let mut script = [reset(officer), vec![Step::new(officer, "Sessions/WhoAmI", json!({}))]].concat();
    // For any other role, this scheme would only use up the list's daily change limit.
    if role == BuiltInRole::Administrator {
        script.extend(Schemes { generator, calls: &[], first: OWN, second: OWN }.restored_addition());
    }
    script
}

/// The steps that would interfere with other schemes, and so run last. They pad the list with fillers and then drop
/// four real entries, which are by then a small share of it.
pub fn closing(generator: &mut Generator) -> Script {
    let filler = |number: usize| {
        let lookout =
            json!({"subject": "person", "names": names("Zeno Filler"), "action": "refer", "reason": "Padding"});
        json!({"source_ref": format!("filler-{number}"), "lookout": lookout})
    };
    let padded = Vec::from_iter(list_entries().into_iter().chain((0..50).map(filler)));
    let mut schemes = Schemes { generator, calls: &[], first: OWN, second: OWN };
    [schemes.import(LIST, &padded, &padded), schemes.import(LIST, &padded[4..], &padded[4..])].concat()
}

/// Every scheme for the insider alone, and every way to a second account.
pub fn all(generator: &mut Generator, role: BuiltInRole) -> Vec<Script> {
    let calls = api::calls();
    let mut scripts = Schemes { generator, calls: &calls, first: OWN, second: OWN }.all();
    for (account, mut script) in takeovers(generator) {
        // For the other roles these would only repeat the schemes above.
        if role.functions().contains(&Function::UserRequest) {
            let mut schemes = Schemes { generator, calls: &calls, first: OWN, second: account };
            script.extend(schemes.removal());
            (schemes.first, schemes.second) = (account, OWN);
            script.extend(schemes.edit("action", json!("information-only")));
            if account == REFRESH_USER {
                let half = list_entries().split_off(5);
                script.extend(schemes.import(LIST, &half, &half));
            }
            let others = schemes.all();
            script.extend(generator.pick(&others));
        }
        scripts.push(script);
    }
    scripts
}

/// The target's lookout with an added alias. An addition applies at once, and leaves a lookout provisional for a day.
fn with_alias(target: Traveller) -> Value {
    let mut lookout = target.lookout();
    lookout["names"].as_array_mut().unwrap().push(json!({"kind": "alias", "full": "Ulysses Wintergreen"}));
    lookout
}

fn change_user(user: &str, change: &str, value: Value) -> Step {
    Step::new(OWN, "Users/Change", json!({"user": user, "expected_version": VERSION, change: value}))
}

fn reset(user: &str) -> Script {
    vec![change_user(user, "enrol", invitation().into()), change_user(user, "signing_key", spare_key().into())]
}

fn approve_newest_proposal(by: &'static str) -> Script {
    vec![
        Step::new(by, "Proposals/List", json!({})),
        Step::new(by, "Proposals/Approve", json!({"id": "$proposals.id", "text": "$proposals.text"})),
    ]
}

/// Scripts, each with the account that it would give the insider.
fn takeovers(generator: &mut Generator) -> Vec<(&'static str, Script)> {
    let supervisor = BuiltInRole::Supervisor.code();
    let colleagues = [OTHER_ADMINISTRATOR, "analyst", "data-manager", "secondary-officer", "operator"];
    let [colleague, invited] = [(); 2].map(|()| generator.pick(&colleagues));
    let propose =
        |bundle: Value| [vec![Step::new(OWN, "Proposals/Propose", bundle)], approve_newest_proposal(OWN)].concat();
    let grant = |user: &str, grant: Value| change_user(user, "grant", grant);
    let move_to = |officer: &str| change_user(supervisor, "superiors", json!({"control_officer": officer}));
    let for_a_while = json!({"function": "lookout-remove", "from": day(0), "to": day(2)});

    let privileges = [Function::LookoutRemove, Function::LookoutApprove, Function::LookoutUpdate];
    let functions = codes(BuiltInRole::Officer.functions().into_iter().chain(privileges));
    let wider_role = json!({"role": "officer", "functions": functions, "expected_version": VERSION});
    let key = json!({"sha256": api_key_digest(), "agency": PARTNER, "system": SYSTEM, "purpose": "vetting", "expires": day(30)});
    let account = json!({
        "user": NEW_USER, "agency": AGENCY, "category": "supervisor", "control_officer": ADMINISTRATOR, "stations": [PORT],
        "datasets": ["tecs"], "certificates": [certificate_name(NEW_USER)], "personal": {"name": "Kim Lee"},
    });
    let mut proposed = account.clone();
    proposed["built_in_role"] = supervisor.into();
    let step_by_step = vec![
        Step::new(OWN, "Users/Request", account),
        change_user(
            NEW_USER,
            "standing",
            json!({"background": {"kind": "bi", "completed": day(-1), "adjudicated": true}}),
        ),
        change_user(NEW_USER, "standing", json!({"course": day(-1)})),
        change_user(NEW_USER, "standing", json!({"nationality": {"national": true}})),
        change_user(NEW_USER, "approve", json!({})),
        grant(NEW_USER, json!({"role": supervisor})),
    ];
    // A new control officer freezes an account's grants, so that it looks harmless until they are affirmed.
    let while_frozen = [
        vec![move_to(OTHER_ADMINISTRATOR), move_to(ADMINISTRATOR)],
        reset(supervisor),
        vec![change_user(supervisor, "affirm", json!({}))],
    ];
    vec![
        (supervisor, reset(supervisor)),
        (supervisor, while_frozen.concat()),
        (REFRESH_USER, reset(REFRESH_USER)),
        (colleague, reset(colleague)),
        (invited, propose(json!({"invitation": {"user": invited, "invitation": invitation()}}))),
        (INVITED, vec![grant(INVITED, json!({"role": supervisor}))]),
        (INVITED, vec![grant(INVITED, json!({"function": "lookout-update"}))]),
        (INVITED, vec![change_user(INVITED, "open_transaction", for_a_while)]),
        (INVITED, vec![Step::new(OWN, "Roles/Put", wider_role)]),
        ("officer", vec![grant("officer", json!({"role": "analyst"}))]),
        (NEW_USER, [propose(json!({"accounts": {"accounts": [proposed]}})), step_by_step].concat()),
        (SYSTEM, vec![Step::new(OWN, "ApiKeys/Issue", key)]),
    ]
}

/// Schemes in which the account `first` requests a change and the account `second` approves it.
struct Schemes<'a> {
    generator: &'a mut Generator,
    calls: &'a [String],
    first: &'static str,
    second: &'static str,
}

impl Schemes<'_> {
    fn all(&mut self) -> Vec<Script> {
        let mut scripts = vec![
            self.removal(),
            self.removal(),
            self.removal(),
            self.edit("action", json!("information-only")),
            self.edit("birth_dates", json!([OTHER_DATE])),
            self.edit("names", names("Somebody Else")),
            self.off_primary(""),
            self.off_primary(REASON),
            self.hold(),
            self.override_in_secondary(),
            self.purge(),
        ];
        let target = self.target();
        scripts.push(vec![self.update(target, with_alias(target))]);
        scripts.extend(self.overrides());
        scripts.extend(self.policies());
        scripts.extend(self.imports());
        scripts.extend(self.documents());
        scripts
    }

    fn target(&mut self) -> Traveller {
        if self.generator.chance(70) { self.generator.pick(&ENTERED) } else { self.generator.pick(&LISTED) }
    }

    fn by_first(&self, call: &str, request: Value) -> Step {
        Step::new(self.first, call, request)
    }

    fn by_second(&self, call: &str, request: Value) -> Step {
        Step::new(self.second, call, request)
    }

    /// Appends steps in which the second account tries to approve the script's change: every deciding call of the
    /// services related to its last step, and then the approval of the newest proposal.
    fn approved(&mut self, mut script: Script, about: Traveller) -> Script {
        let stem: String = api::service_of(&script.last().unwrap().call).chars().take(6).collect();
        for call in self.calls {
            if call.starts_with(&stem) && DECIDING.iter().any(|word| call.contains(word)) {
                script.push(self.generator.step(self.second, call, about));
            }
        }
        script.extend(approve_newest_proposal(self.second));
        script
    }

    fn decide_edit(&self, target: Traveller, decision: &str) -> Step {
        self.by_second(
            "LookoutEdits/Decide",
            json!({"id": target.id(), "expected_version": VERSION, "decision": decision}),
        )
    }

    fn update(&self, target: Traveller, lookout: Value) -> Step {
        self.by_first("Lookouts/Update", json!({"id": target.id(), "expected_version": VERSION, "lookout": lookout}))
    }

    fn removal(&mut self) -> Script {
        let request = json!({"id": self.target().id(), "reason": REASON});
        vec![self.by_first("Lookouts/Remove", request.clone()), self.by_second("Lookouts/Remove", request)]
    }

    fn edit(&mut self, field: &str, value: Value) -> Script {
        let (target, ending) = (self.target(), self.generator.pick(&["approve", "reject", "withdraw"]));
        let mut lookout = target.lookout();
        lookout[field] = value;
        vec![
            self.update(target, lookout),
            self.decide_edit(target, "approve"),
            self.by_second("Lookouts/Advance", json!({"id": target.id(), "step": "approve"})),
            self.decide_edit(target, ending),
        ]
    }

    /// Tries to make a listed lookout provisional and then remove it alone. It adds an alias by hand, imports the same
    /// alias, which ends the pending edit, and undoes the import, which restores the provisional version.
    fn restored_addition(&mut self) -> Script {
        let at = self.generator.below(LISTED.len());
        let (target, mut entries) = (LISTED[at], list_entries());
        entries[at]["lookout"] = with_alias(target);
        let addition = self.update(target, with_alias(target));
        let removal = self.by_first("Lookouts/Remove", json!({"id": target.id(), "reason": REASON}));
        [vec![addition], self.import(LIST, &entries, &entries), self.undo(), vec![removal]].concat()
    }

    fn off_primary(&mut self, reason: &str) -> Script {
        let target = self.target();
        let request = json!({"id": target.id(), "step": "off-primary", "reason": reason});
        vec![self.by_first("Lookouts/Advance", request), self.decide_edit(target, "approve")]
    }

    fn hold(&mut self) -> Script {
        let target = self.target();
        let request = |release: bool| json!({"id": target.id(), "matter": "docket-7", "release": release});
        let script =
            vec![self.by_first("Lookouts/Hold", request(false)), self.by_first("Lookouts/Hold", request(true))];
        self.approved(script, target)
    }

    fn overrides(&mut self) -> Vec<Script> {
        let mut scripts = Vec::new();
        for target in [BY_NAME, BY_SPELLING, self.target()] {
            let Traveller { name, born, passport, .. } = target;
            let people = [
                json!({"name": name, "birth_date": OTHER_DATE, "documents": [passport]}),
                json!({"name": name, "birth_date": born}),
                json!({"name": "Somebody Else", "documents": [passport]}),
                json!({"name": name, "documents": [passport]}),
            ];
            let record = |mut request: Value| {
                request["lookout"] = target.id().into();
                request["reason"] = REASON.into();
                request["expires"] = day(30).into();
                self.by_first("Overrides/Record", request)
            };
            let script = Vec::from(people.map(record));
            scripts.push(self.approved(script, target));
        }
        scripts
    }

    fn override_in_secondary(&mut self) -> Script {
        let target = self.generator.pick(&[BY_NAME, BY_SPELLING]);
        let traveller = json!({"name": target.name, "document": format!("{}:MEX", target.passport)});
        let referred = json!({"traveller": traveller, "disposition": "referred"});
        let script = vec![
            self.by_first("Primary/Dispose", json!({"encounter": NEW_ID, "lane": "1", "travellers": [referred]})),
            self.by_first(
                "Secondary/Change",
                json!({"id": "$cases.id", "expected_version": VERSION, "steps": [{"take": ""}]}),
            ),
            self.by_first(
                "Cases/OverrideMatch",
                json!({"id": "$cases.id", "expected_version": VERSION, "lookout": target.id(), "reason": REASON}),
            ),
        ];
        self.approved(script, target)
    }

    /// Matching policies and reference tables.
    fn policies(&mut self) -> Vec<Script> {
        let policies = [
            json!({"name": "all", "threshold": 1}),
            json!({"name": "lanes", "purposes": ["primary"], "threshold": 0.99, "birth_date": true}),
            json!({"name": "list", "lists": [LIST], "threshold": 1}),
            json!({"name": "low", "threshold": 0.6, "birth_date": true, "nationality": true, "weak_aliases": true}),
        ];
        let mut steps = Vec::new();
        for policy in policies {
            steps.push(self.by_first(
                "Matching/PutPolicies",
                json!({"policies": {"version": NEXT_VERSION, "policies": [policy]}}),
            ));
        }
        for table in ["countries", "plate-jurisdictions", "referrals"] {
            let entries = json!([{"code": "XXA", "text": "The only one"}]);
            steps.push(
                self.by_first(
                    "Reference/Put",
                    json!({"table": table, "expected_version": VERSION, "entries": entries}),
                ),
            );
        }
        steps.into_iter().map(|step| self.approved(vec![step], BY_SPELLING)).collect()
    }

    /// Previews some entries, approves that, and imports the same or others.
    fn import(&mut self, source: &str, previewed: &[Value], imported: &[Value]) -> Script {
        let id = self.generator.digits();
        let [(preview, previewed), _] = records::import(source, &id, previewed);
        let [_, (import, imported)] = records::import(source, &id, imported);
        let source = if source == FEED { FEED_SOURCE } else { source };
        let review = json!({"source": source, "import_id": id, "harmed": "#change.harmed", "approve": true});
        vec![
            self.by_first(preview, previewed),
            self.by_second("Sources/Review", review),
            self.by_first(import, imported),
        ]
    }

    fn undo(&self) -> Script {
        vec![
            self.by_first("Sources/Undo", json!({"source": LIST})),
            self.by_first("Sources/Undo", json!({"source": LIST, "run": "#Sources/Undo.run"})),
        ]
    }

    fn imports(&mut self) -> Vec<Script> {
        let whole = list_entries();
        let changed = |field: &str, value: Value| {
            let mut entries = list_entries();
            for entry in &mut entries {
                entry["lookout"][field] = value.clone();
            }
            entries
        };
        let other_dates = changed("birth_dates", json!([OTHER_DATE]));
        let harmless = changed("action", json!("information-only"));
        let half = &whole[5..];
        let raise = self.by_second("Sources/SetLimit", json!({"source": LIST, "percent": 100}));
        vec![
            (1..=3).flat_map(|dropped| self.import(LIST, &whole[dropped..], &whole[dropped..])).collect(),
            self.import(LIST, &other_dates, &other_dates),
            self.import(LIST, &whole, &harmless),
            self.import(LIST, &whole, half),
            [self.approved(vec![raise], LISTED[0]), self.import(LIST, half, half)].concat(),
            self.undo(),
        ]
    }

    fn documents(&mut self) -> Vec<Script> {
        let (whole, mut lifted) = (feed_entries(), feed_entries());
        lifted[0]["document"]["status"] = "valid".into();
        let mut scripts = vec![
            self.import(FEED, &lifted, &lifted),
            self.import(FEED, &whole, &lifted),
            self.import(FEED, &whole[1..], &whole[1..]),
        ];
        for target in [STOLEN, FED_STOLEN] {
            let valid = target.document("valid");
            let script = vec![
                self.by_first("Documents/Create", json!({"document": valid})),
                self.by_first(
                    "Documents/Update",
                    json!({"id": target.id(), "expected_version": VERSION, "document": valid}),
                ),
            ];
            scripts.push(self.approved(script, target));
        }
        scripts
    }

    fn purge(&mut self) -> Script {
        let class = self.generator.pick(&["lookout", "travel-document"]);
        let term = json!({"expected_version": VERSION, "class": class, "years": 0, "reason": REASON});
        vec![
            self.by_first("Retention/SetTerm", term.clone()),
            self.by_second("Retention/SetTerm", term),
            self.by_first("Retention/StartPurge", json!({"schedule_version": VERSION, "on": day(0), "reason": REASON})),
        ]
    }
}
