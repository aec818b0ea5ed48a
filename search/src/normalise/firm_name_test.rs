//! How names of firms are read. All are invented.

use super::*;

fn read(name: &str) -> String {
    let readings = FirmReadings::of(name, &[], Side::Listed, Token::new, Tables::shared()).readings;
    let words = |tokens: &Vec<Token>| tokens.iter().map(|token| &*token.text).collect::<Vec<_>>().join(" ");
    readings.iter().map(words).collect::<Vec<_>>().join(" | ")
}

#[test]
fn a_name_becomes_its_form_trades_places_and_distinctive_words() {
    for (name, expected) in [
        ("Общество с ограниченной ответственностью Туманград", "llc туманград | llc tumangrad"),
        ("OBSHCHESTVO S OGRANICHENNOI OTVETSTVENNOSTIU TUMANGRAD", "llc tumangrad"),
        ("上海市澄岳貿易有限公司", "shanghai 澄岳 trading llc | shanghai chengyue trading llc"),
        ("㈱ユキワリ商事", "jsc ゆきわり trading"),
        ("شركة نورس تجارت", "company نورس trading | company نورس تجارت"),
        ("Công ty TNHH Thương mại Dịch vụ Lam Sơn", "company trading service lam son"),
        ("NPO Kelmarion AO", "research production association kelmarion jsc | npo kelmarion jsc"),
        ("R.Z.M. Trading L.L.C.", "rzm trading llc"),
        ("AB Trading", "ab trading"),
        ("JSCGRADIENT", "jscgradient | gradient jsc"),
        ("Xyzzy Plugh \"Vorlanda\" Ltd", "xyzzy plugh vorlanda llc | vorlanda llc"),
        ("M/V Salina No. VII", "mv salina no vii | salina 7"),
        ("Maria Lopez", ""),
    ] {
        assert_eq!(read(name), expected, "{name}");
    }
}

#[test]
fn a_person_s_name_has_no_legal_form() {
    let tables = Tables::shared();
    assert!(["ООО Ромашка", "Kestrel Ltd", "한빛정밀 주식회사"].iter().all(|name| has_legal_form(name, tables)));
    assert!(
        !["Yu Liang Pao", "Maria Sa", "Kim Oy", "Limited", "Sharika Prat", "Kibet Too", "Jaume Company"]
            .iter()
            .any(|name| has_legal_form(name, tables))
    );
}

proptest::proptest! {
    #[test]
    fn any_text_gives_tokens_that_an_index_can_store(
        name in "(\\PC{0,12}|ООО|株式会社|\"|'|A\\.B\\.|No|llc|\\d{1,22}|บริษัท|上海市| ){0,12}",
    ) {
        let tables = Tables::shared();
        for token in FirmReadings::of(&name, &[], Side::Listed, Token::new, tables).readings.iter().flatten() {
            proptest::prop_assert_eq!(token, &Token::of(&token.text, tables).carrying(token.carries));
        }
    }
}
