//! British Columbia's barcode in the format of a magnetic stripe.

use aamva::Flaw;

use crate::read;

pub(crate) const STRIPE: &str = "%BCNELSON^OAKES,$HARRIET JO^12 CEDAR LANE$NELSON BC  V1L 0A0^?;6360287654321=310319790314=?\
    _%0AV1L0A0                     F170 65BRNBLU                          <<<A@|1?";
const CONDENSED: &str =
    "AAMVA|issuer=CA-BC|number=7654321|name=HARRIET JO OAKES|born=1979-03-14|expires=2031-03-14|sex=F|end";

#[test]
fn a_stripe_gives_the_holder_and_nothing_else() {
    for text in [
        STRIPE.to_string(),
        STRIPE.to_lowercase(),
        format!("]L2{STRIPE}\r\n"),
        STRIPE.replace("^?", "?"),
        STRIPE.replace('?', "?\r\n"),
        STRIPE.replacen("NELSON^", "NORTH VANCOUV", 1),
        STRIPE.replacen("NELSON^", "NORTH VANCOUVER^", 1),
    ] {
        assert_eq!(read(&text).condensed(), CONDENSED, "{text}");
    }
    assert_eq!(
        aamva::condense_all(&format!("Eva Lenz\r\n{STRIPE}\r\nAl Roe")),
        format!("Eva Lenz\r\n{CONDENSED}\r\nAl Roe")
    );
    assert!(!aamva::is_barcode("100%BC Timber"));
}

#[test]
fn a_name_that_fills_its_field_ends_without_a_separator() {
    let card = read(&STRIPE.replace("OAKES,$HARRIET JO^", "OAKES FEATHERSTONE,$HARRIET JOSEPHI"));
    assert_eq!((card.names, card.is_truncated), (vec!["HARRIET JOSEPHI OAKES FEATHERSTONE".to_string()], true));
}

#[test]
fn a_card_ends_on_the_birthday_or_with_its_month() {
    for (month, expected, flaws) in [("2402", Some("2024-02-29"), 0), ("3177", None, 0), ("3113", None, 1)] {
        let card = read(&STRIPE.replace("=3103", &format!("={month}")));
        assert_eq!((card.expiry.map(|it| it.to_string()).as_deref(), card.flaws.len()), (expected, flaws), "{month}");
    }
}

#[test]
fn a_damaged_stripe_or_one_with_more_text_has_a_flaw() {
    for end in STRIPE.find('^').unwrap() + 1..=STRIPE.find("=?").unwrap() + 1 {
        assert!(read(&STRIPE[..end]).flaws.contains(&Flaw::CutShort), "{end}");
    }
    for (text, flaw) in [
        (STRIPE.repeat(2), Flaw::Several),
        (format!("Eva Lenz {STRIPE}"), Flaw::Several),
        (format!("{STRIPE}\nEva Lenz"), Flaw::Several),
        (STRIPE.replace("636028", "636015"), Flaw::Number),
        (STRIPE.replace("19790314", "19791314"), Flaw::BirthDate),
        (STRIPE.replace("OAKES", "OAK3S"), Flaw::Name),
    ] {
        assert_eq!(read(&text).flaws, [flaw].into(), "{text}");
    }
}
