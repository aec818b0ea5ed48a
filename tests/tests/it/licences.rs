//! The barcode of a driver's licence on the command line.

use std::fs::File;

use portcullis_tests::Playground;

const SCAN: &str = "@\n\x1e\rANSI 636012090001DL00310100DLDAQK1234-56789\nDCSADAMS\nDACDAVID\nDBB19790314\n\
    DBA21790314\nDBC1\nDAG12 CEDAR LANE\r";

#[test]
fn a_barcode_is_screened_from_a_file_standard_input_or_one_line() {
    let playground = Playground::start();
    let (cli, path) = (playground.cli(), playground.text_path("licence.txt"));
    let listed = ["--name", "Tobiah Okonkwo", "--document", "driver-licence:K123456789:CA-ON"];
    let id = cli.json(&[&["lookout", "create", "--action", "refer", "--reason", "Fraud"], &listed[..]].concat())["id"]
        .take();
    std::fs::write(&path, SCAN).unwrap();
    let one_line = SCAN.replace(char::is_control, "");
    for (flag, value) in [("--barcode", path.as_str()), ("--barcode", "-"), ("--mrz", one_line.as_str())] {
        let arguments = ["screen", flag, value, "--freshness", "linearizable"];
        let answer = cli.run_with(&arguments, File::open(&path).unwrap().into()).ok().json();
        assert_eq!(answer["hits"][0]["id"], id, "{answer}");
        let response = answer.to_string();
        assert!(
            response.contains("DAVID ADAMS") && response.contains("is not signed") && !response.contains("CEDAR"),
            "{response}"
        );
    }
    let of_quebec = cli.json(&["screen", "--barcode", &SCAN.replace("636012", "604428")]);
    assert_eq!((of_quebec["hits"].as_array().unwrap().len(), &of_quebec["possible"][0]["id"]), (0, &id));
}
