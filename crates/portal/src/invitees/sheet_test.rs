//! Tests of new-user spreadsheets and the accounts proposed from them.

use model::base::time::UnixMillis;
use table::{Input, Options, OutputFormat};

use super::{Existing, Invitee, Proposer, Sheet, SheetError, digest_of, links_file, read};

const PROPOSER: Proposer<'static> = Proposer { agency: "CBP", port: "HQ", control_officer: "ann" };

fn sheet(text: &str, defaults: &Invitee) -> Result<Sheet, SheetError> {
    let now = UnixMillis::of_day("2027-01-02").expect("a day");
    let existing = Existing { users: ["bob".to_string()].into(), roles: Some(["lane".to_string()].into()) };
    read(&Input::from(text.as_bytes().to_vec()), &Options::default(), defaults, &existing, now)
}

fn refusal(text: &str) -> String {
    sheet(text, &Invitee::default()).expect_err(text).to_string()
}

#[test]
fn rows_become_accounts_and_empty_cells_take_defaults() {
    let text = "User name,First name,Last name,Role,Ports,Email,Course date\n\
                lee,Ann,Lee,Secondary officer,\"2404, 3004\",lee@example.org,31.05.2026\n\
                kim,Bo,Kim,,,,\n\
                roe,Cy,Roe,lane,101,,attested\n";
    let defaults = Invitee { role: "analyst".into(), course: "none".into(), ..Invitee::default() };
    let Sheet { invitees, warnings } = sheet(text, &defaults).expect("reads");
    let accounts = Vec::from_iter(invitees.iter().map(|(_, it)| it.account(PROPOSER, Some("secret"))));
    let [lee, kim, roe] = &accounts[..] else { panic!("{accounts:?}") };
    assert_eq!((&*lee.built_in_role, lee.stations.join(" ")), ("secondary-officer", "2404 3004".to_string()));
    assert_eq!((&*lee.agency, &*lee.control_officer, &lee.invitation), ("CBP", "ann", &digest_of("secret")));
    assert_eq!(lee.personal.as_ref().map(|it| (&*it.name, &*it.contact)), Some(("Ann Lee", "lee@example.org")));
    let courses = accounts.iter().filter_map(|it| it.standing.as_ref()).map(|it| it.course.as_str());
    assert_eq!(Vec::from_iter(courses), ["2026-05-31", "none", "attested"]);
    assert_eq!((&*kim.built_in_role, kim.stations.join(" ")), ("analyst", "HQ".to_string()));
    assert!(!kim.justification.is_empty() && roe.justification.is_empty());
    assert_eq!(
        (roe.roles.join(" "), &*roe.category, roe.datasets.join(" ")),
        ("lane".into(), "general", "tecs".into())
    );
    assert_eq!(warnings, ["row 4: port: a spreadsheet may have removed a zero before 101"]);
}

#[test]
fn every_bad_cell_is_named_by_row_and_column() {
    let refusal = refusal(
        "user,role,port,investigated\n\
         lee,officer,2404,2026-05-01\n\
         lee,officer,,2031-01-01\n\
         bo kim,officer,2.40E+03,tbd\n\
         roe,analyst\n\
         bob,oficer,2404,2020-01-01\n",
    );
    for part in [
        "row 3: port: is missing",
        "row 3: investigated: is in the future",
        "row 3: user: is also in row 2",
        "row 4: user: holds ' '",
        "row 4: port: a spreadsheet has destroyed",
        "row 4: investigated: has no value",
        "row 5: has 2 cells",
        "row 6: investigated: is more than 5 years old",
        "row 6: user: bob exists already",
        "row 6: role: there is no role oficer",
    ] {
        assert!(refusal.contains(part), "{part}: {refusal}");
    }
    assert_eq!(refusal.matches("\n  row ").count(), 10, "{refusal}");
}

#[test]
fn a_file_is_refused_whole_rather_than_read_in_part() {
    assert!(refusal("user,role,shoe size\nlee,analyst,44\n").contains("unknown columns: `shoe size`"));
    assert!(refusal("name,role\nAnn Lee,analyst\n").contains("lacks the column `user`"));
    assert!(refusal("user,name\nlee,Ann Lee\n").contains("lacks the column `role`"));
    let rows = Vec::from_iter((0..251).map(|number| format!("u{number},analyst\n"))).concat();
    assert!(refusal(&format!("user,role\n{rows}")).contains("has 251 rows"));
}

#[test]
fn the_file_of_links_holds_no_formula() {
    let invitee = Invitee { user: "lee".into(), name: "=1+1".into(), contact: "+1 202".into(), ..Invitee::default() };
    let file = links_file(OutputFormat::Csv, "link", [(&invitee, "https://portal.invalid/invite#a")]).expect("writes");
    let expected = "\u{feff}user,name,contact,link\nlee,'=1+1,'+1 202,https://portal.invalid/invite#a\n";
    assert_eq!(String::from_utf8_lossy(&file), expected);
}
