//! Drop folders on a real OpenSSH server.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;

use portcullis_tests::gateway::SftpServer;

use super::*;

fn inbound(site: &Site, server: &SftpServer, name: &str) -> v1::Interface {
    v1::Interface { outbound: Vec::new(), ..lookouts(site, name, "sftp", &server.admit(name)) }
}

#[test]
#[ignore = "long: scripts/test --full"]
fn nothing_moves_until_the_host_key_is_pinned_and_bad_files_are_kept() {
    let site = Site::start(1);
    let server = SftpServer::start(&site);
    site.declare(inbound(&site, &server, "police"));
    server.drop_file("police", "1.json", message(0..1));

    site.secret("police.sftp-host-keys", &server.key("stranger.pub"));
    let gateway = site.gateway_with_lease(6);
    let refusal = format!("the host key {} is not pinned", server.fingerprint("host-ed25519.pub"));
    until("the wrong host key is refused", || gateway.program.output().contains(&refusal));
    gateway.wait_metric("police", "failing", 1..);
    assert!(!server.path("police/work").exists());

    // The server prefers its other key.
    site.secret("police.sftp-key", &server.key("stranger"));
    site.secret("police.sftp-host-keys", &format!("[127.0.0.1]:22 {}", server.key("host-rsa.pub")));
    until("the wrong login is refused", || gateway.program.output().contains("the server refused the user"));
    site.secret("police.sftp-key", &server.key("client"));
    gateway.wait_metric("police", "received_total", 1..);

    let inbox = server.path("police/in");
    std::fs::write(inbox.join(OsStr::from_bytes(b"M\xfcller.json")), "{}").unwrap();
    std::os::unix::fs::symlink(server.path("stranger.pub"), inbox.join("link.json")).unwrap();
    server.drop_file("police", "unfinished.part", "{");
    server.drop_file("police", "huge.json", "x".repeat(TOO_LARGE));
    // It needs several reads.
    server.drop_file("police", "2.json", message(1..400));
    gateway.wait_metric("police", "received_total", 400..);
    for reason in ["huge.json: the message is larger than 8 MiB", "it is not a regular file", "its name is not UTF-8"] {
        until(reason, || dead_letters(&site, "police").iter().any(|letter| letter.reason.contains(reason)));
    }
    gateway.stop();
    stored_once(&site, 400);
    assert!(server.files("police/rejected").iter().any(|file| file.len() == TOO_LARGE));
    assert_eq!(server.files("police/in"), [&b"{}"[..], b"{"]);
    assert_eq!(server.files("police/done").len(), 2);
}

#[test]
#[ignore = "long: scripts/test --full"]
fn killing_the_gateway_and_the_connection_in_mid_flow_loses_nothing_and_applies_nothing_twice() {
    const TOTAL: usize = 300;
    let site = Site::start(1);
    let mut server = SftpServer::start(&site);
    site.declare(inbound(&site, &server, "sender"));
    site.declare(lookouts(&site, "reader", "sftp", &server.admit("reader")));
    for number in 0..TOTAL {
        server.drop_file("sender", &format!("{number}.json"), message(number..number + 1));
    }

    let first = site.gateway_with_lease(6);
    first.wait_metric("sender", "received_total", 10..);
    drop(first);
    let second = site.gateway_with_lease(6);
    second.wait_metric("sender", "received_total", 10..);
    server.disconnect();
    second.wait_metric("sender", "failing", 1..);
    println!("files in progress when the connection broke: {}", server.files("sender/work").len());
    server.reconnect();

    until("the feed is complete", || references(&server.files("reader/out")).len() >= TOTAL);
    second.wait_metric("sender", "failing", ..1);
    second.stop();
    assert_eq!(stored_once(&site, TOTAL), references(&server.files("reader/out")));
    assert_eq!((dead_letters(&site, "sender"), dead_letters(&site, "reader")), (vec![], vec![]));
}
