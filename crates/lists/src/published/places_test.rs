//! Tests of addresses and wallets, on invented parties.

use model::records::addresses;
use model::records::life::weakening::split;
use serde_json::json;

use super::test_support::*;
use crate::Entry;
use crate::Format::*;

const WALLET: &str = "1Qui11ExampLeWa77etAddressXy9zKmT4";

fn addresses_of(entry: &Entry) -> Vec<&str> {
    addresses::in_remarks(entry.content.remarks.as_deref().unwrap_or("")).collect()
}

fn numbers(entry: &Entry) -> Vec<&str> {
    entry.content.documents.iter().map(|document| document.number.as_str()).collect()
}

#[test]
fn addresses_are_kept_and_weaken_no_stored_entry() {
    let location = "<LocationPart><LocationPartValue><Value>1 Quill Road</Value></LocationPartValue></LocationPart>";
    for (format, name, before, added) in [
        (OfacXml, "ofac-classic.xml", "<country>Panama</country></address>", "<address1>1 Quill Road</address1>"),
        (OfacAdvancedXml, "ofac-advanced.xml", "<LocationCountry CountryID=\"2\"/>", location),
        (EuXml, "eu.xml", "countryIso2Code=\"PA\"/>", "street=\"1 Quill Road\" "),
        (UkSanctionsListXml, "uk.xml", "<AddressCountry>", "<AddressLine1>1 Quill Road</AddressLine1>"),
        (FtmJsonl, "ftm.jsonl", "\"country\":[\"pa\"]", "\"street\":[\"1 Quill Road\"],"),
        (SenzingJsonl, "senzing.jsonl", "\"HOME_ADDR_COUNTRY\"", "\"HOME_ADDR_LINE1\":\"1 Quill Road\","),
    ] {
        let old = read_text(format, &fixture(name));
        let new = read_text(format, &fixture(name).replace(before, &format!("{added}{before}")));
        assert!(addresses_of(&old.entries[0]).is_empty(), "{name}: a country is no address");
        assert_eq!(addresses_of(&new.entries[0]), ["1 Quill Road, Panama"], "{name}");
        assert!(split(&old.entries[0].content, &new.entries[0].content).weakened.is_empty(), "{name}");
    }
    assert_eq!(addresses_of(&read_text(UsCslCsv, &fixture("us-csl.csv")).entries[0]), ["1 Quill Road, Panama"]);
}

#[test]
fn wallets_are_read_from_details_and_from_prose() {
    let id = format!("<id><idType>Digital Currency Address - XBT</idType><idNumber>{WALLET}</idNumber></id>");
    for (format, name, before, added) in [
        (OfacXml, "ofac-classic.xml", "<address>", id),
        (UsCslCsv, "us-csl.csv", "Male, Gender", format!("Digital Currency Address - XBT, {WALLET}; ")),
        (EuXml, "eu.xml", "<address ", format!("<remark2><remark>Wallet: {WALLET}.</remark></remark2>")),
        (FtmJsonl, "ftm.jsonl", "\"gender\"", format!("\"notes\":[\"Bitcoin ({WALLET})\"],")),
        (SenzingJsonl, "senzing.jsonl", "\"GENDER\"", format!("\"ACCOUNT_NUMBER\":\"{WALLET}\",")),
    ] {
        let list = read_text(format, &fixture(name).replacen(before, &format!("{added}{before}"), 1));
        assert_eq!(numbers(&list.entries[0]).last(), Some(&WALLET), "{name}");
    }
    assert!(super::wallets::mentioned(&format!("File {WALLET}")).is_empty());
}

#[test]
fn a_wallet_goes_to_its_holder_or_stands_alone() {
    let wallet = |id: &str, holder: &str| {
        let properties = json!({"publicKey": [format!("{WALLET}{id}")], "holder": [holder]});
        json!({"id": id, "schema": "CryptoWallet", "properties": properties})
    };
    let person = json!({"id": "p", "schema": "Person", "properties": {"name": ["Ilo Varnek"]}});
    let list = read_text(FtmJsonl, &format!("{}\n{person}\n{}\n", wallet("a", "p"), wallet("b", "absent")));
    let [holder, alone] = &list.entries[..] else { panic!("{list:?}") };
    assert_eq!(numbers(holder), [format!("{WALLET}a")]);
    assert_eq!(numbers(alone), [format!("{WALLET}b")]);
}

#[test]
fn nothing_beyond_the_limits_is_dropped_silently() {
    let keys = Vec::from_iter((0..500).map(|n| format!("{WALLET}{WALLET}{n}")));
    let streets = Vec::from_iter((0..500).map(|n| format!("{n} Quill Road")));
    let wallets = json!([{"schema": "CryptoWallet", "properties": {"publicKey": keys}}]);
    let properties = json!({"name": ["Quill Ltd"], "cryptoWallets": wallets, "address": streets});
    let list = read_text(FtmJsonl, &json!({"id": "c", "schema": "Company", "properties": properties}).to_string());
    assert_eq!(Vec::from_iter(list.entries.iter().flat_map(numbers)), keys);
    let left_out = format!("addresses: {} do not fit", 500 - addresses_of(&list.entries[0]).len());
    assert!(list.warnings.iter().any(|warning| warning.contains(&left_out)), "{:?}", list.warnings);
}
