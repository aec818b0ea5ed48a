//! Inputs of the command line have limits: an endless one is refused, and the limit is named.

use std::fs::File;

use crate::no_false_clear::{file, one_node};

#[test]
fn an_endless_input_is_refused() {
    let (playground, cli) = one_node();
    let out = playground.text_path("out");
    for (command, code, part) in [
        ("lookout create --from /dev/zero", 1, "limit of 4 MiB"),
        ("subject create --from -", 1, "limit of 4 MiB"),
        ("lane 4", 1, "limit of 64 KiB"),
        ("import --format csv /dev/zero", 1, "pipe or a device"),
        ("batch --in /dev/zero --out OUT", 2, "larger than 1048576 bytes"),
    ] {
        let words: Vec<&str> = command.split(' ').map(|word| if word == "OUT" { &out } else { word }).collect();
        cli.run_with(&words, File::open("/dev/zero").unwrap().into()).fails(code, &[part]);
    }
    playground.cli_with("/dev/zero".as_ref()).run(&["screen", "--name", "Al Bo"]).fails(1, &["limit of 4 MiB"]);
    let crowd = File::open(file(&playground, "keys", &"Al Bo\n".repeat(2_000))).unwrap();
    cli.run_with(&["lane", "4"], crowd.into()).fails(1, &["NOT CHECKED", "more than 1024 lines"]);
}
