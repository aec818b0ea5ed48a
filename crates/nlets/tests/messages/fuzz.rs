//! Mutated replies never panic, and never clear or deny without saying so.

use super::*;

/// Overwrites, inserts or deletes bytes, or repeats a stretch, by four bytes of the script each.
fn mutated(sample: &str, script: &[u8]) -> Vec<u8> {
    let mut bytes = sample.as_bytes().to_vec();
    for step in script.chunks_exact(4).take(usize::from(script.first().unwrap_or(&0) % 4)) {
        // From the end, where the data is.
        let at = bytes.len() - 1 - (usize::from(step[1]) << (step[2] % 3)) % bytes.len();
        match step[2] / 3 % 4 {
            0 => bytes[at] = step[3],
            1 => bytes.insert(at, step[3]),
            2 => drop(bytes.remove(at)),
            _ => drop(bytes.splice(at..at, sample.bytes().skip(usize::from(step[3]) * 2).take(12))),
        }
    }
    bytes
}

/// The text of a reply's data in capitals, if the reply repeats the query's control field.
fn said(query: &str, reply: &[u8]) -> String {
    fn all(node: &xml::Node) -> String {
        node.children.iter().fold(node.text.to_uppercase(), |text, child| text + " " + &all(child))
    }
    let root = xml::parse(reply, 1 << 20).expect("XML");
    let control = root.at(&["NLETSMessageHeader", "DocumentControlFieldText"])[0].line().expect("a control field");
    assert_eq!(control.to_uppercase(), header(query, "DocumentControlFieldText"));
    all(root.at(&["NLETSResponseData"])[0])
}

#[test]
fn fuzz_clear_needs_a_no_record_answer_to_every_message() {
    let data = [
        text("NO RECORD"),
        text("NOT ON FILE"),
        text("NO RECORD LIC/ABC1234"),
        text(STOLEN),
        REGISTERED.into(),
        SHEET.into(),
    ];
    let (sender, subjects) = (sender(""), [person("Ivan Petrov"), car()]);
    bolero::check!().with_type::<(bool, [(u8, [u8; 12]); 2])>().for_each(|(is_history, scripts)| {
        let (mut exchanged, subjects) = (Vec::new(), &subjects[..if *is_history { 1 } else { 2 }]);
        let answer = run(&sender, subjects, purpose().filter(|_| *is_history), |query| {
            let (choice, script) = &scripts[exchanged.len() % 2];
            let bytes = mutated(&reply(query, &data[usize::from(*choice) % data.len()]), script);
            let _ = check_sample(&sender, &bytes);
            exchanged.push((query.to_string(), bytes.clone()));
            bytes
        });
        if answer.is_clear() {
            assert!(answer.records.is_empty() && exchanged.len() == subjects.len());
            for (query, reply) in &exchanged {
                let letters: String = said(query, reply).chars().filter(|c| c.is_alphanumeric()).collect();
                let rest = if query.contains("ABC1234") { letters.replace("LICABC1234", "") } else { letters };
                assert!(["NORECORD", "NOTONFILE"].contains(&rest.as_str()), "{rest}");
            }
        }
    });
}

#[test]
fn fuzz_a_denial_names_the_record_and_says_no() {
    let request = confirmation(&car());
    let samples = ["Y", "N", "P"].map(|it| reply(request.xml(), &text(&format!("CON/{it}.NIC/V123456789"))));
    bolero::check!().with_type::<(u8, [u8; 12])>().for_each(|(choice, script)| {
        let bytes = mutated(&samples[usize::from(*choice) % 3], script);
        if let Ok(Some(decision)) = request.read(&bytes) {
            let said = said(request.xml(), &bytes);
            assert!(said.contains("NIC/V123456789") && (decision.confirmed || said.contains("CON/N")), "{said}");
        }
    });
}

#[test]
fn fuzz_rap_sheets_and_settings() {
    bolero::check!().for_each(|script: &[u8]| {
        for bytes in [mutated(SHEET, script), script.to_vec()] {
            assert!(rap_sheet::read(&bytes).unwrap_or_default().len() <= 100 * bytes.len());
        }
        let _ = Sender::parse(&String::from_utf8_lossy(&mutated(SETTINGS, script)));
    });
}
