//! Dates, numbers and placeholders in cells.

use super::*;

fn text(field: &str, cells: &[&str]) -> String {
    cells.iter().fold(format!("name\t{field}\n"), |text, cell| text + "Al\t" + cell + "\n")
}

fn read(field: &str, cells: &[&str]) -> Vec<String> {
    column(screening(text(field, cells)), field)
}

#[test]
fn the_usual_spellings_of_dates() {
    let spellings = "1985-11-23|1985/11/23|19851123|23111985|23.11.1985|11/23/1985|23/11/85|23 Nov 1985|23-NOV-85|\
                     23NOV1985|November 23rd, 1985|Sat, 23 Nov 1985|23 de noviembre de 1985|1985年11月23日|31374|\
                     1985-11-23 00:00:00|1985-11-23T00:00:00.000Z|11/23/1985 12:00:00 AM|851123|19851123.0";
    for spelling in spellings.split('|') {
        assert_eq!(read("dob", &[spelling]), ["1985-11-23"], "{spelling}");
    }
    let partial = ["1962-00-00", "00/00/1962", "März 1962", "03/1962", "c. 1962", "1962-1965", "1962/1965"];
    assert_eq!(read("dob", &partial), ["1962", "1962", "1962-03", "1962-03", "circa 1962", "1962/1965", "1962/1965"]);
    let unread = ["1970-13-01", "31/02/1970", "spring", "before 1970", "1970-01/1971-02"];
    assert_eq!(read("dob", &unread), unread);
}

#[test]
fn the_order_of_day_and_month_comes_from_the_column_or_the_flag() {
    let both = "1970-01-02+1970-02-01";
    assert_eq!(read("dob", &["02/01/1970", "23/11/1985"])[0], "1970-01-02");
    assert_eq!(read("dob", &["02/01/1970", "11/23/1985"])[0], "1970-02-01");
    assert_eq!(read("dob", &["02/01/1970", "03/03/1970"]), [both, "1970-03-03"]);
    let mixed = ["02/01/1970", "11/23/1985", "23/11/1985"];
    assert_eq!(read("dob", &mixed), [both, "1985-11-23", "1985-11-23"]);
    assert!(refusal(text("dob", &mixed)).contains("row 2"));
    assert_eq!(read("dob", &["1970-01-02", "23/11/1985"])[0], both, "half converted by a spreadsheet");

    let flag = Options { date_order: Some(DateOrder::Mdy), ..options() };
    let rows: Vec<Row> = open(text("dob", &mixed), Purpose::Storing, &flag).unwrap().map(Result::unwrap).collect();
    assert_eq!(rows[0].values("dob"), ["1970-02-01"]);
    assert_eq!(rows[2].problems[0].kind, ProblemKind::Unreadable);
}

#[test]
fn a_time_needs_its_offset() {
    let cells = ["2024-03-01T08:14:00.5+01:00", "31.01.2024 8:14 pm", "2024-03-01"];
    assert_eq!(read("at", &cells), [cells[0], "", cells[2]]);
    let flag = Options { utc_offset: Some("-05:00".into()), ..options() };
    let times = column(open(text("at", &cells), Purpose::Storing, &flag).unwrap(), "at");
    assert_eq!(times, [cells[0], "2024-01-31T20:14:00-05:00", cells[2]]);
}

#[test]
fn numbers_are_split_and_their_damage_is_reported() {
    for (cell, values, problem) in [
        ("C01X00T47, C01X00T48", "C01X00T47+C01X00T48", None),
        ("A1;N/A;B2", "A1+B2", None),
        ("533,401,372", "533,401,372", None),
        ("passport:X12345:Korea, North", "passport:X12345:Korea, North", None),
        ("12E45678", "12E45678", None),
        ("=\"0077\"", "0077", None),
        ("8812345.0", "8812345", Some(ProblemKind::Repaired)),
        ("533401000000", "533401000000", Some(ProblemKind::Doubtful)),
        ("5,33401E+11", "", Some(ProblemKind::Destroyed)),
        ("passport:5.33e11:GBR", "", Some(ProblemKind::Destroyed)),
        ("#REF!", "", Some(ProblemKind::Unreadable)),
    ] {
        let row = screening(text("document", &[cell])).read().unwrap().unwrap();
        assert_eq!(
            (row.values("document").join("+").as_str(), row.problems.first().map(|it| it.kind)),
            (values, problem)
        );
    }
}

#[test]
fn placeholders_depend_on_the_field() {
    assert_eq!(read("document", &["-", "N/A", "none", "Unknown", "NA", "#N/A"]), [""; 6]);
    assert_eq!(read("nationality", &["NA", "n/a"]), ["NA", ""]);
    assert_eq!(read("aliases", &["Nan", "none"]), ["Nan", ""]);
    assert_eq!(read("status", &["Unknown", " Ｓtolen. ", "-"]), ["unknown", "stolen", ""]);
}

#[test]
fn months_are_read_in_the_major_languages() {
    let spellings = "9 ottobre 1968|9-OTT-68|9 de outubro de 1968|9 октября 1968 г.|9 жовтня 1968 р.|9 EKİM 1968|\
                     9 października 1968 r.|9. října 1968|1968. október 9.|9 ΟΚΤΩΒΡΙΟΥ 1968|9 تشرين الأول 1968|\
                     1968년 10월 9일|09 OTT/OCT 1968|9 LIS/OCT 1968";
    for spelling in spellings.split('|') {
        assert_eq!(read("dob", &[spelling]), ["1968-10-09"], "{spelling}");
    }
    assert_eq!(read("dob", &["červen 1968", "červenec 1968"]), ["1968-06", "1968-07"]);
}

#[test]
fn an_ambiguous_month_name_is_not_guessed() {
    let cells = ["9 lip 1968", "9 listopada 1968"];
    assert_eq!(read("dob", &cells), ["1968-06-09+1968-07-09", "1968-10-09+1968-11-09"]);
    assert_eq!(column(open(text("dob", &cells), Purpose::Storing, &options()).unwrap(), "dob"), cells);
}

#[test]
fn a_cell_may_list_birth_dates_and_ranges() {
    for (cell, dates) in [
        ("a) Approximately 1955- 1958 b) Approximately 1945-1950", "circa 1955/1958+circa 1945/1950"),
        ("a) 1966, b)1961, c) Between 1968 and 1970,", "1966+1961+1968/1970"),
        ("(1) 11 Apr. 1963\u{a0} (2) (Aug. 1961)", "1963-04-11+1961-08"),
        ("c.1957 or March 14, 1942", "circa 1957+1942-03-14"),
        ("21/09/1964; alt DOB:07/05/1962", "1964-09-21+1962-05-07"),
        ("1964, 1965 and 1967", "1964+1965+1967"),
        ("between 1 May 1960 and June 1962", "1960-05-01/1962-06"),
        ("zwischen 1960 und 1962 oder um 1970", "1960/1962+circa 1970"),
        ("около 1970", "circa 1970"),
        ("Jan 2, 1970, 12:00", "1970-01-02"),
        ("22 - 01 - 1970", "1970-01-22"),
        // Text that is not a date is kept, for the caller to report.
        ("1 or 2 May 1970", "1+1970-05-02"),
        ("a) 1970 b) spring", "1970+spring"),
        ("a) 1970 b) unknown", "1970+unknown"),
        ("from 1970", "from 1970"),
        ("circa 01/02/1970", "circa 01/02/1970"),
        ("a) or", "a) or"),
    ] {
        assert_eq!(column(screening(format!("name,dob\nAl,\"{cell}\"\n")), "dob"), [dates], "{cell}");
    }
}

#[test]
fn a_place_of_birth_is_read_unless_it_shares_the_cell_of_the_date() {
    for header in ["Place of Birth", "Birthplace", "Lieu de naissance", "Место рождения", "Geburtsort / Place of birth"]
    {
        let text = format!("name,{header}\nAl,\"Graz, Austria\"\nBo,unknown\n");
        assert_eq!(column(screening(text), "birth_place"), ["Graz, Austria", ""], "{header}");
    }
    for header in ["Geburtsdatum / Geburtsort", "Date of birth / Place of birth", "Date / place of birth", "DOB/POB"] {
        assert_eq!(
            column(screening(format!("name,{header}\nAl,22.01.1970 Graz\n")), "dob"),
            ["1970-01-22"],
            "{header}"
        );
    }
}

#[test]
fn a_column_that_may_also_hold_birth_dates_is_not_read_as_places() {
    for header in ["Дата / место рождения", "Fecha / lugar de nacimiento", "Né le / lieu de naissance"]
    {
        let text = format!("name,{header}\nAl,22.01.1970\n");
        assert_eq!(column(screening(text), "birth_place"), [""], "{header}");
    }
}
