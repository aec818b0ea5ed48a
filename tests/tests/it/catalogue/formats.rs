//! Runs a partner of each format through a gateway's drop folders. Every partner sends a record of every type, and must
//! get exactly those records of the others that both declarations allow.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use client::{Client, v1};
use portcullis_tests::gateway::{Gateway, Site, WAIT_MAX};
use portcullis_tests::wait_for;
use serde_json::json;

use super::partner::{Entry, Sample, marks_in};
use super::{Data, nominate, run};

struct Partner {
    entry: Entry,
    samples: Vec<Sample>,
}

fn register_agencies(site: &Site, entries: &[Entry]) {
    let registrar = site.client("registrar");
    for code in entries.iter().map(|it| &it.partner).collect::<BTreeSet<_>>() {
        let (id, name, external) = (code.clone(), code.clone(), !code.starts_with("CBP-"));
        let agency = v1::Agency { id, name, external, accepts_level_one: true, active: true, ..Default::default() };
        let request = v1::PutAgencyRequest { agency: Some(agency), ..Default::default() };
        site.runtime.block_on(registrar.put_agency(request)).expect(code);
    }
}

/// Returns a client of the interface's system.
fn enable(site: &Site, entry: &Entry) -> Client {
    let (name, file) = (entry.name.as_str(), site.playground.text_path("declaration.json"));
    site.agree(&entry.partner, name, &[name], &["interface-exchange", "manifest-submit", "manifest-view"]);
    std::fs::write(&file, json!(entry).to_string()).unwrap();
    let flags = format!("--agreement {name} --system {name} --transport folder --address {name} --enable");
    run(site, &format!("--as custodian interface declare {name} --file {file} {flags}")).ok();
    run(site, &format!("--as registrar interface approve {name} --expected-version 1")).ok();
    site.system(&site.key(name, &entry.partner, name))
}

impl Partner {
    fn refused(&self) -> impl Iterator<Item = &Sample> {
        self.samples.iter().filter(|it| !self.entry.accepts(it))
    }

    fn send(&self, site: &Site, system: &Client, paxlst: &str) -> Result<(), String> {
        let Self { entry, samples } = self;
        match samples.iter().find(|it| entry.accepts(it)) {
            Some(it) if entry.is_carrier() => site.drop_file(&entry.name, "1.edi", paxlst.replace("$MARK", &it.mark)),
            Some(_) => {
                site.drop_file(&entry.name, "1.message", entry.message(samples));
                return Ok(());
            }
            None => {}
        }
        // The gateway takes no items for this interface. The node must refuse them too.
        let request =
            v1::ReceiveRequest { interface: entry.name.clone(), items: self.refused().map(Sample::for_node).collect() };
        site.runtime.block_on(system.receive_items(request)).map(drop).map_err(|it| format!("{}: {it}", entry.name))
    }

    fn check_refusals(&self, site: &Site, manager: &Client) -> Result<(), String> {
        let name = &self.entry.name;
        let request = v1::ListDeadLettersRequest { interface: name.clone(), page_size: 100, ..Default::default() };
        let letters = site.runtime.block_on(manager.list_dead_letters(request)).expect(name).letters;
        let mut reasons: Vec<String> = letters.into_iter().map(|it| it.reason).collect();
        for Sample { data_type, .. } in self.refused() {
            let is_declared = self.entry.inbound.contains(data_type);
            let cause = if is_declared { "kind: ".into() } else { format!("{data_type} is not an inbound data type") };
            let at = reasons.iter().position(|it| it.contains(&cause));
            reasons.remove(at.ok_or_else(|| format!("{name}: no refusal `{cause}` in {reasons:?}"))?);
        }
        if reasons.is_empty() { Ok(()) } else { Err(format!("{name}: also refused {reasons:?}")) }
    }

    /// `stored` has each accepted record with its sender.
    fn check_deliveries(&self, site: &Site, stored: &[(&str, &Sample)]) -> Result<(), String> {
        let Entry { name, outbound, .. } = &self.entry;
        let files: Vec<String> = site.sent_files(name).into_iter().map(|it| String::from_utf8(it).unwrap()).collect();
        if files.is_empty() != outbound.is_empty() || files.iter().any(|it| !it.contains(self.entry.signature())) {
            return Err(format!("{name}: was sent {files:?}"));
        }
        let due: Vec<_> = stored.iter().filter(|(sender, it)| self.entry.gets(sender, it)).collect();
        let is_tested = |data_type| due.iter().any(|(_, it)| it.sent_as.contains(data_type));
        assert!(outbound.iter().all(is_tested), "{name} lacks a sample");
        let mut missing: BTreeMap<_, _> = due.iter().map(|(from, it)| (it.mark.as_str(), (from, &it.kind))).collect();
        let mut leaked: BTreeSet<&str> = files.iter().flat_map(|it| marks_in(it)).collect();
        leaked.retain(|mark| missing.remove(mark).is_none());
        if missing.is_empty() && leaked.is_empty() {
            return Ok(());
        }
        Err(format!("{name}: missing {missing:?}, leaked {leaked:?}"))
    }
}

fn exchange(site: &Site) -> Gateway {
    let Data { interfaces: entries, paxlst, samples } = Data::read();
    register_agencies(site, &entries);

    let (mut partners, mut failures, mut numbers) = (Vec::new(), Vec::new(), 1..);
    for entry in entries {
        let samples = samples.iter().zip(&mut numbers).map(|(it, number)| Sample::new(it, number)).collect();
        let partner = Partner { entry, samples };
        failures.extend(partner.send(site, &enable(site, &partner.entry), &paxlst).err());
        partners.push(partner);
    }
    let sar = Sample::new(samples.iter().find(|it| it["type"] == "sar").unwrap(), 0);
    nominate(site, &sar);
    let mut stored = vec![("an officer", &sar)];
    for Partner { entry, samples } in &partners {
        stored.extend(samples.iter().filter(|it| entry.accepts(it)).map(|it| (entry.name.as_str(), it)));
    }

    let (gateway, manager, started) = (site.gateway(), site.client("custodian"), Instant::now());
    failures.extend(wait_for("the exchange ends", 2 * WAIT_MAX, || {
        let is_over = started.elapsed() > WAIT_MAX;
        let mut problems: Vec<_> = partners.iter().filter_map(|it| it.check_deliveries(site, &stored).err()).collect();
        if problems.is_empty() || is_over {
            problems.extend(partners.iter().filter_map(|it| it.check_refusals(site, &manager).err()));
            // Once more, for anything that arrived in the meantime.
            problems
                .extend(partners.iter().filter(|_| !is_over).filter_map(|it| it.check_deliveries(site, &stored).err()));
        }
        (problems.is_empty() || is_over).then_some(problems)
    }));
    assert!(failures.is_empty(), "{}\n{}", failures.join("\n"), run(site, "interface list --output text").stdout);
    gateway
}

#[test]
fn an_interface_of_each_format_moves_its_data_and_is_managed_from_the_command_line() {
    let site = Site::start(1);
    let _gateway = exchange(&site);
    let prints = |command: &str, text: &str| {
        let printed = run(&site, &format!("{command} --output text")).ok().stdout;
        assert!(printed.contains(text), "{command}: {printed}");
    };
    let letters = || site.playground.cli().json(&["interface", "dead-letters", "issuer"])["letters"].take();
    let count = letters().as_array().unwrap().len();

    prints("--as custodian interface declare issuer --inbound travel-document,lookout", "--expected-version 3");
    prints("interface show issuer", "PROPOSED BY custodian");
    prints("--as registrar interface approve issuer --expected-version 3", "is enabled");
    prints("interface replay issuer --all", &format!("{count} marked for replay"));
    let id = wait_for("only the lookout is accepted", WAIT_MAX, || {
        let left = letters().as_array().unwrap().clone();
        (left.len() == count - 1 && left.iter().all(|it| it["replay"] == false)).then(|| left[0]["id"].clone())
    });
    let id = id.as_str().unwrap();
    prints(&format!("interface dead-letters issuer {id}"), "is not an inbound data type");
    prints(&format!("interface discard issuer {id} --reason Misdirected"), "1 discarded");
    prints("interface disable issuer", "is disabled");
    prints("interface list", "disabled");
    prints("interface declare zz --from air-carrier", "declared and disabled");
    run(&site, "interface declare zz --enable").fails(2, &["agreement", "is needed"]);

    // Only a declared interface reserves a source name.
    let list = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&list, "ref,name,action,reason\n1,Ivo Brandt,refer,Warrant\n").unwrap();
    let import = |name| run(&site, &format!("import --format csv --source interface:{name} {}", list.path().display()));
    import("zz").fails(2, &["reserved for the interface zz"]);
    import("older").ok();
}
