//! The entry rules give a one-line result, such as "Needs a visa". These tests check that line at the lane, in a query
//! and on a manifest.

use model::screening::entry::{Notice, OutcomeKind};

use super::admission::{admit, decision, national};
use super::stays::{VISA, before, noon};
use super::*;
use crate::cluster::eventually;

const TRAVELLERS: &str = include_str!("../../../../crates/model/data/entry-rules/travellers.txt");
/// The day on which the travellers of that table arrive.
const ARRIVAL: &str = "2027-01-04";
const NAME: &str = "Robin Vale";
/// Rows of the table that contain one of these texts are skipped, because a query cannot reproduce them: they depend on
/// earlier stays, on data that is unread or absent from the installation, on the lengths of the coming months, or on
/// two records of one visa.
const LEFT_OUT: [&str; 7] = [
    "earlier stay",
    "no entries left",
    "Entry unknown",
    "Entry not checked",
    "no-data | | The passport must last",
    "until 4 January",
    "N1000011",
];

fn notices(verdict: &Value) -> Vec<Notice> {
    verdict["instructions"].as_array().unwrap().iter().filter_map(|it| Notice::read(it.as_str()?)).collect()
}

/// One of the parts that colons separate.
fn part(item: &str, at: usize) -> &str {
    item.split(':').nth(at).unwrap_or_default()
}

/// A result line without its `until` date, which depends on the day on which the test runs.
fn undated(line: &str) -> String {
    match line.split_once(" until ").zip(line.split_once(", on ")) {
        Some(((start, _), (_, basis))) => format!("{start}, on {basis}"),
        None => line.to_string(),
    }
}

/// A traveller of the table who shows one passport.
struct Row {
    cells: Vec<&'static str>,
    passport: String,
    born: String,
}

impl Row {
    fn all() -> Vec<Self> {
        let rows =
            TRAVELLERS.lines().filter(|it| !it.starts_with('#') && !LEFT_OUT.iter().any(|mark| it.contains(mark)));
        let rows = rows.map(|row| Vec::from_iter(row.split('|').map(str::trim)));
        let rows = rows.filter(|cells| cells.get(3).is_some_and(|it| it.starts_with("passport:") && !it.contains(' ')));
        let row = |(number, cells): (u32, _)| Self {
            cells,
            passport: format!("PX{}", 4_100_000 + number),
            born: Day(number * 40).to_string(),
        };
        (1..).zip(rows).map(row).collect()
    }

    fn issuer(&self) -> &str {
        part(self.cells[3], 1)
    }

    /// Creates the traveller's passport, visas and travel authorisations. Their dates are shifted by the days between
    /// `ARRIVAL` and today.
    fn enter(&self, user: &User, today: Day) {
        let arrival = Day::read("", ARRIVAL).unwrap();
        let moved =
            |date: &str| Day::read("", date).map(|it| Day(it.0 + today.0 - arrival.0).to_string()).unwrap_or_default();
        let record = |kind: &str, number: &str, country: &str, status: &str| {
            json!({"kind": kind, "number": number, "country": country, "status": status, "names": [NAME],
                "nationality": self.cells[0], "birth_date": self.born})
        };
        let status = Some(part(self.cells[3], 3)).filter(|it| !it.is_empty()).unwrap_or("valid");
        let mut passport = record("passport", &self.passport, self.issuer(), status);
        passport["expires"] = json!(moved(part(self.cells[3], 2)));
        user.call("Documents/Create", json!({"document": passport}));
        for (kind, cell) in [("visa", self.cells[4]), ("travel-authorisation", self.cells[5])] {
            for item in cell.split_whitespace().filter(|it| it.contains(':')) {
                let (status, expires) = match (kind, part(item, 1)) {
                    ("visa", "expired") => ("valid", "2026-01-01"),
                    ("travel-authorisation", "valid") => ("approved", part(item, 4)),
                    (_, status) => (status, part(item, 4)),
                };
                let issuer = Some(part(item, 6)).filter(|it| !it.is_empty()).unwrap_or("USA");
                let mut document = record(kind, part(item, 0), issuer, status);
                document["visa_class"] = json!(part(item, 2));
                document["issued"] = json!(moved(part(item, 3)));
                document["expires"] = json!(moved(expires));
                let tied = if matches!(part(item, 5), "" | "D1") { self.passport.as_str() } else { part(item, 5) };
                let paper = json!({"document": document, "passport_number": tied, "passport_country": self.issuer()});
                user.feed_papers(&format!("papers-{}", self.passport), &[paper]);
            }
        }
    }

    /// Submits a manifest with this traveller, and returns the id of the passenger's entry.
    fn announce(&self, user: &User, today: Day) -> Value {
        let mode = if matches!(self.cells[1], "air" | "sea") { self.cells[1] } else { "bus" };
        let journey = json!({"mode": mode, "carrier": "ZZ", "number": self.passport, "departure": today.to_string()});
        let traveller = json!({"surname": "Vale", "given_names": "Robin", "birth_date": self.born, "nationality": self.cells[0],
            "documents": [{"kind": "passport", "number": self.passport, "country": self.issuer()}]});
        let manifest = json!({"manifest": {"journey": journey, "travellers": [traveller]}});
        user.call("Manifests/Submit", manifest)["receipts"][0]["results"][0]["passenger"].take()
    }
}

#[test]
fn the_travellers_of_the_table_get_one_answer_at_the_lane_in_a_query_and_on_a_manifest() {
    let cluster = Cluster::start();
    let (today, rows) = (noon(&cluster), Row::all());
    let ann = User::of(&cluster, "ann", "CBP");
    assert!(rows.len() >= 60, "{}", rows.len());
    rows.iter().for_each(|row| row.enter(&ann, today));
    for row in &rows {
        let (cells, document) = (&row.cells, format!("passport:{}:{}", row.passport, row.issuer()));
        let traveller = json!({"name": NAME, "birth_date": row.born, "nationality": cells[0], "document": document});
        let mut query = traveller.clone();
        query["freshness"] = json!("linearizable");
        let screened = ann.call("Screening/Screen", query);
        let lane = ann.call("Primary/Inspect", json!({"lane": "1", "mode": cells[1], "travellers": [traveller]}));
        let (notice, state) = (notices(&lane["verdict"]).remove(0), &lane["verdict"]["state"]);
        // The table gives the result of the entry rules alone. If a revoked visa or a denied authorisation refers the
        // traveller, "Needs a review" replaces the table's "May enter".
        let (line, source) = match state == "refer" && cells[7].starts_with("May enter") {
            true if cells[4].contains(":revoked") => ("Needs a review: a visa is revoked", ""),
            true if cells[5].contains(":denied") => ("Needs a review: a travel authorisation is denied", ""),
            _ => (cells[7], cells[8]),
        };
        assert_eq!((undated(&notice.line), notice.source.as_str()), (undated(line), source), "{cells:?}");
        assert!(notice.outcome == OutcomeKind::MayEnter || state != "go", "{cells:?}");
        assert_eq!(notices(&screened["verdict"]), std::slice::from_ref(&notice), "{cells:?}");
        assert_eq!(&screened["verdict"]["state"], state, "{cells:?}");
        for answer in [&lane, &screened] {
            let receipt = json!({"receipt": answer["audit"]["receipt"], "group": answer["audit"]["group"]});
            assert_eq!(ann.call("Audit/Shown", receipt)["compared"], "same", "{cells:?}");
        }

        let entry = json!({"id": row.announce(&ann, today)});
        let read = || ann.call("Flights/GetPassenger", entry.clone())["passenger"].take();
        let passenger = eventually(|| Some(read()).filter(|it| it["result"] != "unchecked"));
        assert_eq!(passenger["result"] == "board", state == "go", "{cells:?}");
        let line = passenger["findings"].as_array().unwrap().last().unwrap()["reason"].as_str().unwrap();
        assert_eq!(line.trim_end_matches("; earlier stays could not be checked"), notice.line, "{cells:?}");
    }
}

#[test]
fn missing_data_is_reported_once_and_only_an_arrival_with_a_document_gets_a_result_line() {
    let cluster = Cluster::start();
    let today = noon(&cluster);
    let ann = User::of(&cluster, "ann", "CBP");
    let party = json!([national("Arjun Mehta", "IND"), national("Omar Haddad", "JOR"), {"name": "Ann Lee"}]);
    let inspect = |direction: &str| {
        ann.call("Primary/Inspect", json!({"lane": "1", "direction": direction, "travellers": party}))["verdict"].take()
    };
    let lines =
        |verdict: &Value| json!([verdict["state"], Vec::from_iter(notices(verdict).into_iter().map(|it| it.line))]);
    assert_eq!(lines(&inspect("inbound")), json!(["go", ["Entry not checked: no visa data"]]));

    let visa = json!({"kind": "visa", "number": "N4471902", "country": "USA", "names": ["Arjun Mehta"],
        "nationality": "IND", "birth_date": "1981-06-14", "visa_class": "B1/B2"});
    ann.feed_papers("visas", &[json!({"document": visa})]);
    let verdict =
        eventually(|| Some(inspect("inbound")).filter(|it| notices(it).len() == 2 && notices(it)[0].class == "B2"));
    assert_eq!(json!([verdict["state"], verdict["reasons"]]), json!(["compare", ["entry-missing"]]));
    let [arjun, omar] = <[Notice; 2]>::try_from(notices(&verdict)).unwrap();
    assert_eq!(arjun.until, Day(today.plus_months(6).0 - 1).to_string());
    assert_eq!((omar.traveller, omar.line.as_str()), (2, "Needs a visa"));

    assert_eq!(lines(&inspect("outbound")), json!(["go", []]));
    let by_name = ann.call("Screening/Screen", json!({"name": "Omar Haddad", "nationality": "JOR"}));
    assert_eq!(lines(&by_name["verdict"]), json!(["go", []]));
}

/// The state and the entry line at an airport's lane.
fn by_air(user: &User, traveller: Value) -> (Value, String) {
    let mut answer = user.call("Primary/Inspect", json!({"lane": "1", "mode": "air", "travellers": [traveller]}));
    let line = notices(&answer["verdict"]).remove(0).line;
    (answer["verdict"]["state"].take(), line)
}

fn visa_of(name: &str, country: &str, status: &str) -> Value {
    json!({"document": {"kind": "visa", "number": "N4471902", "country": country, "names": [name],
        "birth_date": "1981-06-14", "visa_class": "B1/B2", "status": status}})
}

fn switch(user: &User, code: &str) -> Result<Value, String> {
    let version = user.call("Reference/Get", json!({"table": "entry-rules-switch"}))["version"].take();
    let entries = json!([{"code": code, "text": code}]);
    user.try_call(
        "Reference/Put",
        json!({"table": "entry-rules-switch", "expected_version": version, "entries": entries}),
    )
}

#[test]
fn visa_data_comes_from_a_feed_of_the_own_states_visas_even_while_the_rules_are_off() {
    let cluster = Cluster::start();
    let ann = User::of(&cluster, "ann", "CBP");
    let about = || ann.call("Reference/Get", json!({"table": "entry-rules-switch"}))["about"].to_string();
    ann.call("Documents/Create", visa_of("Arjun Mehta", "USA", "valid"));
    ann.feed_papers("foreign", &[visa_of("Arjun Mehta", "FRA", "valid")]);
    assert!(about().contains("has no visa or authorisation data"), "{}", about());
    assert_eq!(by_air(&ann, national("Omar Haddad", "JOR")).0, "go");

    switch(&ann, "off").unwrap();
    ann.feed_papers("visas", &[visa_of("Mina Rao", "USA", "valid")]);
    assert!(about().contains("has visa data; switched off"), "{}", about());
    switch(&ann, "on").unwrap();
    let needs_one = (json!("compare"), "Needs a visa".to_string());
    eventually(|| (by_air(&ann, national("Omar Haddad", "JOR")) == needs_one).then_some(()));
}

#[test]
fn switching_the_rules_on_needs_a_statement_about_the_stored_visas() {
    let cluster = Cluster::start();
    let ann = User::of(&cluster, "ann", "CBP");
    switch(&ann, "off").unwrap();
    let refusal = switch(&ann, "on").unwrap_err();
    assert!(refusal.contains("a traveller without a visa would get GO"), "{refusal}");
    switch(&ann, "visa-data").unwrap();
    switch(&ann, "on").unwrap();
    let needs_one = (json!("compare"), "Needs a visa".to_string());
    eventually(|| (by_air(&ann, national("Omar Haddad", "JOR")) == needs_one).then_some(()));
}

#[test]
fn an_identity_card_is_amber_only_at_an_installation_with_data_but_always_needs_a_reason() {
    let cluster = Cluster::start();
    let ann = User::of(&cluster, "ann", "CBP");
    let card = json!({"mrz": "I<MDALORNITENNIG<<YVETTE<<<<<<<<<<<<\nT738404759MDA4602192F<<<<<<0<<<<<<<6"});
    assert_eq!(by_air(&ann, card.clone()), (json!("go"), "Needs a passport".to_string()));
    ann.fails("Primary/Decide", decision(json!([admit(&card, "B2")])), "against the entry rules. Needs a passport");
    switch(&ann, "visa-data").unwrap();
    eventually(|| (by_air(&ann, card.clone()).0 == "compare").then_some(()));
}

/// The rows of an example table in `data/entry-rules`, as the API takes them.
fn rows_of(csv: &str) -> Vec<Value> {
    let mut lines = csv.lines().map(|line| line.split(','));
    let header = Vec::from_iter(lines.next().unwrap());
    let row = |cells| {
        let (mut row, mut fields) = (json!({}), Vec::new());
        for (column, cell) in header.iter().copied().zip(cells).filter(|(_, cell): &(&str, &str)| !cell.is_empty()) {
            match column {
                "code" | "text" | "valid_from" | "valid_until" => row[column] = json!(cell),
                _ => fields.push(json!({"name": column, "value": cell})),
            }
        }
        row["fields"] = json!(fields);
        row
    };
    lines.map(row).collect()
}

#[test]
fn under_the_schengen_rules_an_american_is_a_visitor_whose_days_are_counted() {
    let cluster = Cluster::start();
    noon(&cluster);
    let ann = User::of(&cluster, "ann", "CBP");
    for (table, csv) in [
        ("classes-of-admission", include_str!("../../../../crates/model/data/entry-rules/schengen-classes.csv")),
        ("entry-rules", include_str!("../../../../crates/model/data/entry-rules/schengen.csv")),
    ] {
        ann.call("Reference/Put", json!({"table": table, "expected_version": 0, "entries": rows_of(csv)}));
    }
    let american = national("Dale Whitlock", "USA");
    eventually(|| by_air(&ann, american.clone()).1.starts_with("May enter as C until").then_some(()));
    let recorded = ann.call("Primary/Decide", decision(json!([admit(&american, "C")])));
    assert_eq!(recorded["cases"][0]["kind"], "i94", "{recorded}");

    let respelt = national("DALE ROBERT WHITLOCK", "USA");
    let stay = || ann.at_the_lane(&respelt)["travellers"][0]["stay"].take();
    eventually(|| (stay()["allowances"][0]["days_used"] == 1).then_some(()));
}

#[test]
fn a_revoked_visa_leaves_no_permission_in_the_line_of_somebody_who_needs_no_visa() {
    let cluster = Cluster::start();
    let ann = User::of(&cluster, "ann", "CBP");
    let answer = || by_air(&ann, national(NAME, "CAN"));
    assert!(answer().1.starts_with("May enter"));
    ann.call("Documents/Create", visa_of(NAME, "USA", "revoked"));
    let (_, line) = eventually(|| Some(answer()).filter(|(state, _)| state == "refer"));
    assert_eq!(line, "Needs a review: a visa is revoked");
}

#[test]
fn of_british_nationals_only_citizens_get_the_waiver() {
    let cluster = Cluster::start();
    let ann = User::of(&cluster, "ann", "CBP");
    ann.feed_papers("visas", &[visa_of("Arjun Mehta", "USA", "valid")]);
    let line = |code: &str| by_air(&ann, national(NAME, code)).1;
    for code in ["GBD", "GBN", "GBO", "GBP", "GBS"] {
        eventually(|| (line(code) == "Needs a visa").then_some(()));
    }
    assert_eq!(line("GBR"), "Entry not checked: no travel authorisation data");
}

#[test]
fn a_visa_that_is_tied_to_the_passport_lets_only_its_holder_in_but_refers_anybody_if_revoked() {
    let cluster = Cluster::start();
    let ann = User::of(&cluster, "ann", "CBP");
    let enter = |passport: &str, number: &str, status: &str| {
        let mut paper = visa_of("Mina Rao", "USA", status);
        paper["document"]["number"] = json!(number);
        paper["passport_number"] = json!(passport);
        paper["passport_country"] = json!("IND");
        ann.feed_papers("visas", &[paper]);
    };
    let with = |name: &str, passport: &str| {
        let document = format!("passport:{passport}:IND");
        json!({"name": name, "birth_date": "1981-06-14", "nationality": "IND", "document": document})
    };
    enter("Z1000002", "N4471902", "valid");
    eventually(|| by_air(&ann, with("Mina Rao", "Z1000002")).1.starts_with("May enter as B2").then_some(()));
    let (other, needs_a_visa) = (with("Other Man", "Z1000002"), (json!("compare"), "Needs a visa".to_string()));
    eventually(|| (by_air(&ann, other.clone()) == needs_a_visa).then_some(()));
    assert_eq!(notices(&ann.call("Screening/Screen", other)["verdict"])[0].line, "Needs a visa");

    enter("Z7700431", "R7730999", "revoked");
    eventually(|| (by_air(&ann, with("Other Man", "Z7700431")).0 == "refer").then_some(()));
}

#[test]
fn without_a_nationality_the_issuer_of_the_passport_counts_at_the_lane_and_in_a_query() {
    let cluster = Cluster::start();
    let ann = User::of(&cluster, "ann", "CBP");
    ann.feed_papers("visas", &[visa_of("Arjun Mehta", "USA", "valid")]);
    let traveller = json!({"name": NAME, "birth_date": "1990-02-03", "document": "passport:Z1000002:IND"});
    eventually(|| (by_air(&ann, traveller.clone()) == (json!("compare"), "Needs a visa".to_string())).then_some(()));
    let verdict = ann.call("Screening/Screen", traveller)["verdict"].take();
    assert_eq!(json!([verdict["state"], notices(&verdict)[0].line]), json!(["compare", "Needs a visa"]));
}

#[test]
fn an_open_overstay_leaves_no_permission_in_the_line() {
    let cluster = Cluster::start();
    let ann = User::of(&cluster, "ann", "CBP");
    ann.paper(&national(NAME, "CAN"), "B2", "2020-01-10", "2020-03-01");
    let review = (json!("compare"), "Needs a review: an overstay is open".to_string());
    eventually(|| (by_air(&ann, national(NAME, "CAN")) == review).then_some(()));
}

#[test]
fn an_expired_visa_that_is_shown_refers_unless_it_is_revalidated_for_a_running_stay() {
    let cluster = Cluster::start();
    let today = noon(&cluster);
    let (ann, omar) = (User::of(&cluster, "ann", "CBP"), national("Omar Haddad", "JOR"));
    let mut visa = visa_of("Omar Haddad", "USA", "valid");
    visa["document"]["expires"] = json!(before(today, 5));
    ann.feed_papers("visas", &[visa]);
    let verdict = |mode: &str| {
        let (inspection, scan) =
            (json!({"lane": "1", "mode": mode, "travellers": [omar]}), json!({"traveller": 1, "visa": VISA}));
        ann.call("Primary/Examine", json!({"inspection": inspection, "scans": [scan]}))["verdict"].take()
    };
    eventually(|| (verdict("land")["reasons"] == json!(["visa-expired"])).then_some(()));

    ann.paper(&omar, "B2", &before(today, 20), &today.plus(100).to_string());
    let returning = eventually(|| Some(verdict("land")).filter(|it| it["state"] == "go"));
    assert!(notices(&returning)[0].line.contains("on revalidated visa N4471902"), "{returning}");
    assert_eq!(verdict("air")["reasons"], json!(["visa-expired"]));
}
