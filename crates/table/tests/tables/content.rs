//! Columns that are found by their values.

use super::*;

const ALL: &[Field] = &[
    NAME,
    GIVEN_NAME,
    FAMILY_NAME,
    ALIASES,
    BIRTH_DATE.many(),
    NATIONALITY,
    DOCUMENT.many(),
    MRZ,
    RELATED_NAME,
    POSSIBLE_NUMBER,
];

fn open_as(text: &str, purpose: Purpose, options: &Options) -> Result<Table, Error> {
    let is_country = |text: &str| ["France", "Iran", "DE", "GBR"].contains(&text);
    Table::open_by_content(&text.as_bytes().to_vec().into(), Schema { fields: ALL, purpose }, options, is_country)
}

fn table(text: &str) -> Table {
    open_as(text, Purpose::Screening, &options()).unwrap_or_else(|error| panic!("{text}: {error}"))
}

/// The side values of the first row, which must have no problem.
fn sides(text: &str, kind: SideKind) -> Vec<String> {
    let row = table(text).read().unwrap().unwrap();
    assert_eq!(row.problems, [], "{text}");
    row.sides().iter().filter(|it| it.kind == kind).map(|it| format!("{}={}", it.column, it.value)).collect()
}

#[test]
fn names_are_found_under_a_bare_or_unknown_header_or_none() {
    for text in [
        "Customer\nAnn Lee\nAcme 24 Ltd",
        "Kunde;Ort\nAnn Lee;Bonn\nAcme 24 Ltd;Ulm",
        "城市,客户\n北京,Ann Lee\n上海,Acme 24 Ltd",
        "Symbol,Security,GICS Sector,Date added\nANNL,Ann Lee,Energy,1957-03-04\nACME,Acme 24 Ltd,Health Care,1999-01-02",
        "Company,2019,2020,Sector\nAnn Lee,5,6,Energy\nAcme 24 Ltd,7,8,Retail",
        "Export of today\nRank,Player,Team\n1,Ann Lee,Reds\n2,Acme 24 Ltd,Blues",
        "Namba,Jina,Tarehe,Kiasi\n1,Ann Lee,1970-01-22,5\n2,Acme 24 Ltd,1980-01-22,6",
        "Passenger,Seat\nAnn Lee,1A\nAcme 24 Ltd,2B",
        "Ann Lee\nAcme 24 Ltd",
        "1;France;Ann Lee;22.01.1970\n2;Iran;Acme 24 Ltd;",
        "Ann Lee,Passenger\nAcme 24 Ltd,Crew",
        "Ann Lee,Director,pending\nAcme 24 Ltd,Cook,2020-01-22",
    ] {
        assert_eq!(column(table(text), "name"), ["Ann Lee", "Acme 24 Ltd"], "{text}");
        assert!(table(text).all(|row| row.unwrap().problems.is_empty()), "{text}");
        assert_eq!(table(text).warnings(), [""; 0], "{text}");
    }
    assert_eq!(column(table("Lee, Ann;1970\nRoe, Bo;1971"), "name"), ["Lee, Ann", "Roe, Bo"]);
    for text in ["1,2\n3,4", "dob,nationality\n", "Customer\n"] {
        assert!(matches!(open_as(text, Purpose::Screening, &options()), Err(Error::NoHeader(_))), "{text}");
    }
}

#[test]
fn every_name_is_yielded_wherever_it_is() {
    for (text, name) in [
        ("State Bank\nAcme Ltd", "State Bank"),
        ("Shell\nTotal", "Shell"),
        ("Name,Sales rep\nAnn Lee,Bo Roe", "Bo Roe"),
        ("Name,Badge\nAl Poe,X1234567\nCy Poe,Y7654321\nAnn Lee,Bo Roe", "Bo Roe"),
        ("Supplier,Rosneft\nOther,Acme Ltd", "Rosneft"),
        ("Director,Ann Lee\nCook,Bo Roe", "Ann Lee"),
        ("Ann,Lee,Oslo\nBo,Roe,Rome", "Ann Lee"),
        ("Ann,May,Lee\nBo,,Roe", "Ann Lee"),
        ("Rosneft,Moscow\nGazprom,Moscow", "Rosneft"),
        ("Name,Seat,Gate,Ukoo\nAnn,1A,4,Lee", "Ann Lee"),
        ("Name,Maiden name\nAnn Lee,Roe", "Ann Roe"),
        ("Name,Spouse first name,Spouse surname\nAnn Lee,Bo,Roe", "Bo Roe"),
        ("Name,Directors\nAcme Ltd,\"Ann Lee, Bo Roe\"", "Bo Roe"),
        ("From,To,Amount,Memo\nAnn Lee,Bo Roe,5,Rent\nCy Poe,Di Doe,6,Car", "Bo Roe"),
        ("Passport,Who\nX1234567,Ann Lee", "Ann Lee"),
    ] {
        let rows = Vec::from_iter(table(text).map(Result::unwrap));
        assert_eq!(rows.len() as u64, table(text).row_count());
        let has = |row: &Row| row.values("name") == [name] || row.sides().iter().any(|it| it.value == name);
        assert!(rows.iter().any(has), "{text}: {rows:?}");
    }
}

#[test]
fn another_party_is_a_side_value_with_its_column() {
    for header in ["Agent name", "Spouse", "Beneficiary", "Parent company", "Employer", "Поставщик", "Mwenzi"]
    {
        let text = format!("Name,DOB,{header},City\nAnn Lee,1970-01-22,Bo Roe,Oslo\n");
        assert_eq!(sides(&text, SideKind::Name), [format!("{header}=Bo Roe")]);
        assert_eq!(table(&text).columns().used[2].field, "related_name");
    }
    assert_eq!(sides("Name,Former name\nAnn Lee,Ann Roe", SideKind::Alias), ["Former name=Ann Roe"]);
    assert_eq!(sides("Name,Phone\nAnn Lee,Bo Roe 5550123", SideKind::Name), ["Phone=Bo Roe"]);
    let repeated = "First name,Surname,Display name\nAnn,Lee,\"LEE, Ann\"";
    assert!(sides(repeated, SideKind::Name).is_empty() && table(repeated).warnings().is_empty());
    let mapped = Options { columns: vec![("City".into(), "related_name".into())], ..options() };
    let row = open_as("Name,City\nAnn Lee,Bo Roe", Purpose::Screening, &mapped).unwrap().read().unwrap().unwrap();
    assert_eq!(row.sides()[0].value, "Bo Roe");
}

#[test]
fn what_cannot_be_screened_stays_a_problem() {
    for cell in ["Extra\nAl Bo,travels with John Smith", "Spouse\nAl Bo,???? ???", "Pasipoti\nAl Bo,5.33E+11"] {
        assert_eq!(table(&format!("Name,{cell}")).read().unwrap().unwrap().problems.len(), 1, "{cell}");
    }
}

#[test]
fn uncertain_dates_countries_and_numbers_are_kept_apart() {
    let text = "Ann Lee,22.01.1970,France,X1234567\nBo Roe,23.01.1971,Iran,Y7654321";
    assert_eq!(sides(text, SideKind::Date), ["#2=1970-01-22"]);
    assert_eq!(sides(text, SideKind::Country), ["#3=France"]);
    assert_eq!(sides(text, SideKind::Number), ["#4=X1234567"]);
    assert_eq!([column(table(text), "dob"), column(table(text), "nationality")], [["", ""], ["", ""]]);
    assert!(sides("Name,Date of death\nAnn Lee,1990-01-22", SideKind::Date).is_empty());
    // The date may be the vendor's or the company's, so both names are also screened without it.
    let text = "Company,Vendor,DOB\nAcme Ltd,Bo Roe,1970-01-22";
    assert_eq!(sides(text, SideKind::Name), ["Company=Acme Ltd", "Vendor=Bo Roe"]);

    assert_eq!(sides("Name,Customer ID\nAnn Lee,X1234567", SideKind::Number), ["Customer ID=X1234567"]);
    assert!(sides("Name,Customer ID\nAnn Lee,12345678", SideKind::Number).is_empty());
    let running = String::from_iter((10..30).map(|at| format!("Ann Lee,C10000{at}\n")));
    assert!(sides(&format!("Name,Customer ID\n{running}"), SideKind::Number).is_empty());
}

#[test]
fn a_list_is_stored_only_with_one_reading() {
    let stored = |text| open_as(text, Purpose::Storing, &options());
    for text in ["Ann Lee\nBo Roe", "Company,City\nAnn Lee,Oslo\nBo Roe,Rome", "Ann Lee,1970-01-22\nBo Roe,1971-01-22"]
    {
        assert_eq!(column(stored(text).unwrap(), "name"), ["Ann Lee", "Bo Roe"], "{text}");
    }
    for text in ["Ann,Lee\nBo,Roe", "Company,Owner\nAcme Ltd,Bo Roe"] {
        assert!(matches!(stored(text), Err(Error::UnknownColumns { .. })), "{text}");
    }
}

#[test]
fn the_preview_shows_each_column_with_a_value() {
    let lines = table("Kunde,Ort\nAnn Lee,\nBo Roe,Ulm").preview();
    let words = Vec::from_iter(lines.iter().map(|line| Vec::from_iter(line.split_whitespace()).join(" ")));
    assert_eq!(words, ["Kunde name Ann Lee", "Ort (not used) Ulm"]);
    assert!(table("name,dob\nAnn Lee,1970").preview().is_empty());
}

#[test]
fn fuzz_no_table_loses_a_row() {
    const CELLS: [&str; 12] =
        ["", "Ann Lee", "Bo", "Customer", "Passenger", "name", "1970-01-22", "X1234567", "France", "\"", "a;b", "王伟"];
    bolero::check!().with_type::<Vec<Vec<u8>>>().for_each(|rows| {
        let line = |row: &Vec<u8>| Vec::from_iter(row.iter().take(5).map(|at| CELLS[usize::from(*at) % 12])).join(",");
        let text = Vec::from_iter(rows.iter().take(6).map(line)).join("\n");
        for header_row in [None, Some(0), Some(2)] {
            let options = Options { header_row, ..options() };
            for purpose in [Purpose::Screening, Purpose::Storing] {
                let Ok(table) = open_as(&text, purpose, &options) else { continue };
                assert_eq!(table.row_count(), table.count() as u64, "{text}");
            }
        }
    });
}

#[test]
fn side_values_that_name_nobody_leave_the_row_checked() {
    assert_eq!(sides("Name,Extra\nAnn Lee,Sergeant\nBo Roe,Cy Poe", SideKind::Name), [""; 0]);
    assert_eq!(sides("Name,Extra\nAnn Lee,profile.php?id=a\nBo Roe,Cy Poe", SideKind::Name), [""; 0]);
    assert_eq!(sides("Name,Extra\nAnn Lee,\"1240,A27-300\"", SideKind::Number), ["Extra=1240 A27-300"]);
    assert_eq!(
        sides("公司名稱,董事長,發言人\n瀚澜船务,張安平,葉毓君", SideKind::Name),
        ["董事長=張安平", "發言人=葉毓君"]
    );
}

#[test]
fn a_given_name_of_several_words_is_the_whole_name_if_no_family_name_has_a_column() {
    let mut whole = table("Позиция,Имя\n1,Кравец Олег\n2,Лысак Анна");
    assert_eq!(whole.read().unwrap().unwrap().problems, []);
    assert_ne!(table("Имя\nОлег\nАнна").read().unwrap().unwrap().problems, []);
    assert_eq!(column(table("Family name,Personal name\nLee,Ann"), "name"), ["Ann Lee"]);
}

#[test]
fn web_addresses_mail_addresses_and_handles_are_never_names() {
    let names = |cell: &str| sides(&format!("Name,Extra\nAnn,\"{cell}\"\nAl,Poe\nCy,Doe"), SideKind::Name);
    for cell in [
        "profile.php?id=100011697845457",
        "https://example.org/ann??",
        "www.example.org",
        "Facebook.com/ann.lee",
        "ann@example.org; lee@example.org",
        "@ann_lee @annlee",
    ] {
        assert_eq!(names(cell), [""; 0], "{cell}");
    }
    for (cell, name) in [
        ("Bo Roe <bo@example.org>", "Bo Roe"),
        ("Bo Roe,https://example.org/?a=b", "Bo Roe"),
        ("Booking.com", "Booking.com"),
        ("ROE/BO", "ROE/BO"),
        ("Ali @Abu Bakar", "Ali @Abu Bakar"),
    ] {
        assert_eq!(names(cell)[0], format!("Extra={name}"));
    }
}

#[test]
fn short_codes_give_way_to_a_column_of_names() {
    for header in ["Kode,Nama Perusahaan", "Alama,Kampuni", "Security,Issuer", "Stock code,Name"] {
        let text = format!("{header}\nPANI,Pantai Indah Tbk.\nAALI,Astra Agro Tbk.");
        let names = column(table(&text), "name");
        assert_eq!(names[names.len() - 2..], ["Pantai Indah Tbk.", "Astra Agro Tbk."], "{header}");
    }
    assert_eq!(sides("Kode,Nama Perusahaan\nPANI,Pantai Indah Tbk.", SideKind::Name), [""; 0]);
    assert_eq!(table("Company,Mji\nHSBC,Dar es Salaam\nBASF,Port Louis").columns().used[0].field, "name");
    assert!(sides("Name,Ukoo\nAnn,WANG\nBo,SMITH", SideKind::Name).contains(&"Ukoo=Ann WANG".into()));
    assert_eq!(sides("Name,Code name\nAnn Lee,JACKAL", SideKind::Name), ["Code name=JACKAL"]);
}

#[test]
fn the_abbreviation_of_a_name_is_screened() {
    for header in ["Abbreviation", "Abbr", "Sigla", "Kürzel"] {
        let names = sides(&format!("Name,{header}\nQuill Shipping Lines,QSLN"), SideKind::Name);
        assert!(names.contains(&format!("{header}=QSLN")), "{header}: {names:?}");
    }
}
