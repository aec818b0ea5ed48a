//! E-mail through a real SMTP server.

use client::rpc;
use portcullis_tests::gateway::{MailServer, SftpServer};
use portcullis_tests::{Program, days_from_now, free_port, get, metric};
use prost::Message;

use super::*;

const ENOAD: &str = include_str!("../../../../crates/arrivals/tests/samples/enoad.xml");
const PORTAL: &str = "https://portal.example.org";

/// The settings that announce a user's work, by the names of their flags.
fn settings(site: &Site, server: &MailServer, scheme: &str, user: &str) -> Vec<(&'static str, String)> {
    let own = [
        ("context", site.playground.text_path(&format!("data/context-{user}.json"))),
        ("from", "portcullis@example.org".to_string()),
        ("to", "desk@example.org".to_string()),
        ("portal-url", PORTAL.to_string()),
    ];
    own.into_iter().chain(server.settings(scheme)).collect()
}

#[test]
#[ignore = "long: scripts/test --full"]
fn a_listed_crew_member_goes_from_an_enoad_file_on_an_sftp_server_to_the_arrivals_desk_and_an_e_mail() {
    let site = Site::start(1);
    let (sftp, smtp) = (SftpServer::start(&site), MailServer::start(&site));
    let ships = carrier(lookouts(&site, "ships", "sftp", &sftp.admit("ships")));
    site.declare(v1::Interface { format: "enoad".into(), ..ships });
    let (lookout, gateway) = (create(&site, "Dorian Vaskovic"), site.gateway());
    site.playground.caught_up();

    let keys = settings(&site, &smtp, "smtp+starttls", "supervisor");
    let keys = Vec::from_iter(keys.iter().map(|(key, value)| format!("{key} = '{value}'\n"))).concat();
    let config = site.playground.write("portcullis.toml", format!("[mail]\n{keys}topic = ['arrivals']\n"));
    let mut command = site.playground.command("portcullis");
    let mut serve = Program::spawn(command.args(["serve", "--config", &config]), &site.playground.path("serve.log"));
    serve.wait_for("serve is ready", WAIT_MAX, |log| log.contains("Portcullis is ready: mail\n").then_some(()));
    assert!(smtp.messages().is_empty());

    let notice = ENOAD.replace("2030-03-13", &days_from_now(0)).replace("2030-03-14", &days_from_now(1));
    sftp.drop_file("ships", "notice.xml", notice);
    until("the vessel is answered", || count(&sftp.files("ships/out"), "<Result>review<") > 0);

    let desk = site.client("supervisor");
    let hits = wait_for("the desk has the hit", WAIT_MAX, || {
        let answer = site.runtime.block_on(desk.call_encoded(rpc::arrivals::QUEUE.path, rpc::Bytes::new(), None, None));
        let hits = v1::ArrivalQueueResponse::decode(answer.unwrap().as_slice()).unwrap().travellers;
        (!hits.is_empty()).then_some(hits)
    });
    let shown = format!("{hits:?}").to_lowercase();
    assert!(hits.len() == 1 && shown.contains("vaskovic") && shown.contains(&lookout), "{shown}");

    let mail = serve.wait_for("the e-mail arrives", WAIT_MAX, |_| smtp.messages().pop());
    assert!(mail.contains("Subject: Portcullis: Arrivals desk\n") && mail.contains("To: desk@example.org\n"), "{mail}");
    let text = mail.split_once("\n\n").unwrap().1.trim();
    assert_eq!(text, format!("Work is waiting. Sign in to see it.\n\nArrivals desk\n{PORTAL}/flights"));
    for secret in ["vaskovic", "dorian", "s70455193", "1984-11-23", "heron", "supervisor", &lookout] {
        assert!(!mail.to_lowercase().contains(secret), "{secret}: {mail}");
    }
    gateway.stop();
}

#[test]
#[ignore = "long: scripts/test --full"]
fn a_notice_is_announced_after_the_mail_server_and_the_sender_have_been_killed() {
    let site = Site::start(1);
    let (mut smtp, http) = (MailServer::start(&site), format!("127.0.0.1:{}", free_port()));
    let mut command = site.playground.command("portcullis");
    command.args(["lookout", "notice", "mail", "--topic=notices", "--every=1", "--http", &http]);
    command.args(settings(&site, &smtp, "smtps", "officer").iter().map(|(flag, value)| format!("--{flag}={value}")));
    let mut start = || Program::spawn(&mut command, &site.playground.path("mail.log"));
    let wait_metric = |sender: &mut Program, name: &str, value: f64| {
        let name = format!("portcullis_mail_{name}");
        sender.wait_for(&name, WAIT_MAX, |_| metric(&get(&http, "/metrics").1, &name, &[]).filter(|it| *it == value));
    };

    smtp.kill();
    let officer = site.playground.cli_as("officer");
    officer
        .run(&["lookout", "create", "--name=Quill Marlowe", "--action=refer", "--reason=test", "--notify-on-query"])
        .ok();
    site.playground.caught_up();
    site.playground.cli_as("supervisor").run(&["screen", "--name", "Quill Marlowe"]);
    wait_metric(&mut start(), "failing", 1.0);

    let mut sender = start();
    wait_metric(&mut sender, "failing", 1.0);
    smtp.restart();
    wait_metric(&mut sender, "sent_total", 1.0);
    wait_metric(&mut sender, "failing", 0.0);
    let [mail] = <[String; 1]>::try_from(smtp.messages()).unwrap();
    assert!(mail.contains(&format!("{PORTAL}/queues/notices")) && !mail.to_lowercase().contains("marlowe"), "{mail}");
}
