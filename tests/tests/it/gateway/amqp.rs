//! AMQP over TLS, against a real RabbitMQ.

use portcullis_tests::gateway::Broker;

use super::*;

fn queues(site: &Site, broker: &Broker, name: &str) -> v1::Interface {
    let (queue, routing_key) = (format!("{name}-in"), format!("{name}-out"));
    broker.publish(&queue, &[]);
    v1::Interface { queue, routing_key, ..lookouts(site, name, "amqp", &broker.admit(name)) }
}

/// Collects messages from a queue until `is_enough` accepts them.
#[track_caller]
fn collect(broker: &Broker, queue: &str, is_enough: impl Fn(&[Vec<u8>]) -> bool) -> Vec<Vec<u8>> {
    let mut messages = Vec::new();
    until(queue, || {
        messages.extend(broker.drain(queue));
        is_enough(&messages)
    });
    messages
}

#[test]
#[ignore = "long: scripts/test --full"]
fn killing_the_broker_and_the_gateway_in_mid_flow_loses_nothing_and_applies_nothing_twice() {
    const TOTAL: usize = 600;
    let site = Site::start(1);
    let mut broker = Broker::start(&site);
    site.declare(v1::Interface { outbound: Vec::new(), ..queues(&site, &broker, "sender") });
    site.declare(queues(&site, &broker, "reader"));
    let messages: Vec<_> = (0..TOTAL).map(|number| message(number..number + 1)).collect();

    // The reader's queue does not exist yet, so the broker confirms the message but returns it.
    broker.publish("sender-in", &messages[..1]);
    let first = site.gateway_with_lease(6);
    until("the message is returned", || first.program.output().contains("no queue is bound"));
    broker.publish("reader-out", &[]);
    first.wait_metric("reader", "sent_total", 1..);
    first.stop();

    broker.publish("sender-in", &messages[..TOTAL / 2]);
    let second = site.gateway_with_lease(6);
    second.wait_metric("sender", "received_total", 20..);
    drop(second);
    broker.publish("sender-in", &messages[TOTAL / 2..]);
    let third = site.gateway_with_lease(6);
    third.wait_metric("sender", "received_total", 20..);
    broker.kill();
    third.wait_metric("sender", "failing", 1..);
    println!("taken before the broker died: {:?}", third.metric("portcullis_gateway_received_total", &[]));
    broker.restart();
    let sent = collect(&broker, "reader-out", |sent| references(sent).len() >= TOTAL);
    assert_eq!(stored_once(&site, TOTAL), references(&sent));

    site.declare(carrier(queues(&site, &broker, "airline")));
    broker.publish("airline-in", &[FLIGHT.into()]);
    collect(&broker, "airline-out", |sent| count(sent, BOARD) >= 2);
    broker.publish("sender-in", &["x".repeat(TOO_LARGE), LOOKOUT[..40].into(), LOOKOUT.into()]);
    collect(&broker, "airline-out", |sent| count(sent, REVIEW) > 0);
    assert_eq!(broker.drain("sender-in.rejected")[0].len(), TOO_LARGE);
    assert_eq!(dead_letters(&site, "sender").len(), 2);
    third.stop();
    assert!(broker.drain("sender-in").is_empty());
}

#[test]
#[ignore = "long: scripts/test --full"]
fn quorum_queues_lose_neither_a_rejected_message_nor_one_near_the_delivery_limit() {
    let site = Site::start(1);
    let broker = Broker::start(&site);
    site.declare(v1::Interface { outbound: Vec::new(), ..queues(&site, &broker, "quorum") });
    broker.publish("quorum-in.rejected", &[]);
    broker.publish("quorum-in", &[message(0..1)]);
    (0..19).for_each(|_| broker.abandon("quorum-in"));
    broker.publish("quorum-in", &["x".repeat(TOO_LARGE), message(1..2)]);

    let gateway = site.gateway();
    gateway.wait_metric("quorum", "received_total", 2..);
    stored_once(&site, 2);
    let rejected = collect(&broker, "quorum-in.rejected", |rejected| rejected.len() >= 2);
    assert_eq!(Vec::from_iter(rejected.iter().map(Vec::len)), [message(0..1).len(), TOO_LARGE]);
    assert_eq!(dead_letters(&site, "quorum").len(), 2);
    gateway.stop();
    assert!(broker.drain("quorum-in").is_empty());
}

#[test]
#[ignore = "long: scripts/test --full"]
fn amqp_1_0_takes_data_and_strings_keeps_what_it_rejects_and_survives_kills_in_mid_flow() {
    const TOTAL: usize = 600;
    let site = Site::start(1);
    let mut broker = Broker::start(&site);
    let queues =
        |broker: &Broker, name: &str| v1::Interface { transport: "amqp-1.0".into(), ..queues(&site, broker, name) };
    site.declare(v1::Interface { outbound: Vec::new(), ..queues(&broker, "sender") });
    site.declare(queues(&broker, "reader"));
    let messages: Vec<_> = (0..TOTAL).map(|number| message(number..number + 1)).collect();

    broker.publish("sender-in", &messages[..TOTAL / 2]);
    let first = site.gateway_with_lease(6);
    first.wait_metric("sender", "received_total", 20..);
    drop(first);
    // Strings of up to 4 GiB, as JMS sends text.
    let string = |text: &String| [&[0xb1_u8][..], &(text.len() as u32).to_be_bytes()[..], text.as_bytes()].concat();
    broker.publish_values("sender-in", &Vec::from_iter(messages[TOTAL / 2..].iter().map(string)));
    let second = site.gateway_with_lease(6);
    second.wait_metric("sender", "received_total", 20..);
    broker.kill();
    second.wait_metric("sender", "failing", 1..);
    broker.restart();
    let sent = collect(&broker, "reader-out", |sent| references(sent).len() >= TOTAL);
    assert_eq!(stored_once(&site, TOTAL), references(&sent));

    site.declare(carrier(queues(&broker, "airline")));
    broker.publish("airline-in", &[FLIGHT.into()]);
    collect(&broker, "airline-out", |sent| count(sent, BOARD) >= 2);
    let integer = [0x54_u8, 7];
    broker.publish_values("sender-in", &[integer.to_vec()]);
    broker.publish("sender-in", &["x".repeat(TOO_LARGE), LOOKOUT.into()]);
    collect(&broker, "airline-out", |sent| count(sent, REVIEW) > 0);
    let rejected = broker.drain("sender-in.rejected");
    assert!(rejected.len() == 2 && rejected[0].ends_with(&integer) && rejected[1].len() == TOO_LARGE);
    assert_eq!(dead_letters(&site, "sender").len(), 2);
    second.stop();
    assert!(broker.drain("sender-in").is_empty());
}
