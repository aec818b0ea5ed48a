//! The pipe (the long-lived stream of calls between two nodes): who may use it, and what a leader answers on it.

use model::base::ids::{GroupId, NodeId};
use model::cluster::level::Level;
use model::command::Command;
use model::crypto::certificate::CertificateName;
use prost::Message;
use proto::peer::pipe_client::PipeClient;
use proto::peer::{self, call, reply};
use proto::transport::{Network, Stream};
use proto::v1::lookouts_client::LookoutsClient;
use raft::group::Step;
use raft::outbox::of_the_cluster;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tonic::Code;

use crate::cluster::certified::{Certified, certificate_of};
use crate::cluster::people::route_to;
use crate::cluster::{Cluster, DEADLINE, create, officer_request, steps, until};

const RECORDS: GroupId = GroupId::Records(0);

/// Opens a pipe to node 1 with the certificate of node 3, and returns a function that requests a read index on it.
async fn pipe(
    cluster: &Cluster,
) -> impl AsyncFnMut(u64, GroupId, Option<peer::Vote>) -> Result<peer::ReadIndexReply, Code> + use<> {
    let name = CertificateName::node(cluster.node(1).groups().router().cluster(), NodeId(3));
    let (calls, stream) = steps::<peer::Call>();
    let mut client = PipeClient::new(cluster.channel_with(1, Some(name.to_string())));
    let mut replies = client.exchange(stream).await.unwrap().into_inner();
    async move |from: u64, group: GroupId, vote: Option<peer::Vote>| {
        let route = Some(peer::Route { from, group: group.number(), ..route_to(NodeId(1)) });
        let body = Some(call::Body::ReadIndex(peer::FollowerRead { route, vote }));
        calls.send(peer::Call { id: 1, body }).await.unwrap();
        match replies.message().await.unwrap().unwrap().body.unwrap() {
            reply::Body::ReadIndex(reply) => Ok(reply),
            reply::Body::Failure(failure) => Err(Code::from(failure.code)),
            other => panic!("{other:?}"),
        }
    }
}

#[test]
fn every_call_on_an_open_pipe_is_authorised() {
    let cluster = Cluster::start();
    cluster.run(1, async |_| {
        let mut partner = PipeClient::new(cluster.channel_with(1, Some(certificate_of("CBP", "gateway"))));
        assert_eq!(partner.exchange(steps::<peer::Call>().1).await.unwrap_err().code(), Code::PermissionDenied);

        let (mut read_index, groups) = (pipe(&cluster).await, cluster.node(1).groups());
        assert_eq!(read_index(2, GroupId::Directory, None).await, Err(Code::PermissionDenied), "another node's id");
        groups.router().cut_off(true);
        assert_eq!(read_index(3, GroupId::Directory, None).await, Err(Code::Unavailable));
        groups.router().cut_off(false);
        until("a member is answered", async || read_index(3, GroupId::Directory, None).await.is_ok()).await;

        let directory = groups.get(GroupId::Directory).unwrap();
        until("all nodes are registered", async || directory.read(|state| state.nodes()).unwrap().len() == 3).await;
        directory.change(&Step::Remove(NodeId(3)), DEADLINE).await.unwrap();
        until("it is refused", async || read_index(3, GroupId::Directory, None).await == Err(Code::PermissionDenied))
            .await;
    });
}

/// Asks for the directory's read index on a direct pipe (length-prefixed frames without gRPC), as node `from`. None if
/// no frame comes back.
async fn read_index_directly(pipe: &mut Box<dyn Stream>, from: u64) -> Option<reply::Body> {
    let route = Some(peer::Route { from, group: GroupId::Directory.number(), ..route_to(NodeId(1)) });
    let call = peer::Call { id: 7, body: Some(call::Body::ReadIndex(peer::FollowerRead { route, vote: None })) };
    let frame = [(call.encoded_len() as u32).to_be_bytes().to_vec(), call.encode_to_vec()].concat();
    pipe.write_all(&frame).await.ok()?;
    let mut bytes = vec![0; pipe.read_u32().await.ok().filter(|length| *length < 1_000)? as usize];
    pipe.read_exact(&mut bytes).await.ok()?;
    peer::Reply::decode(&bytes[..]).ok().filter(|reply| reply.id == 7)?.body
}

#[test]
fn a_direct_pipe_serves_only_nodes_and_checks_each_call() {
    let cluster = Cluster::start();
    cluster.run(1, async |_| {
        let router = cluster.node(1).groups().router();
        let node = CertificateName::node(router.cluster(), NodeId(3)).to_string();
        let open = async |name: String, opening: [u8; 2]| {
            let mut pipe = Certified(Some(name)).connect(cluster.address(1)).await.unwrap();
            pipe.write_all(&opening).await.unwrap();
            pipe
        };
        let refusal = |reply: Option<reply::Body>| match reply {
            Some(reply::Body::Failure(failure)) => Code::from(failure.code),
            other => panic!("{other:?}"),
        };
        let mut pipe = open(node.clone(), [0, 1]).await;
        assert!(matches!(read_index_directly(&mut pipe, 3).await, Some(reply::Body::ReadIndex(_))));
        assert_eq!(refusal(read_index_directly(&mut pipe, 2).await), Code::PermissionDenied, "another node's id");
        router.cut_off(true);
        assert_eq!(refusal(read_index_directly(&mut pipe, 3).await), Code::Unavailable);
        router.cut_off(false);
        let misprinted = node.replace("node/3", "node/03");
        for (name, opening) in [(certificate_of("CBP", "gateway"), [0, 1]), (misprinted, [0, 1]), (node, [0, 9])] {
            assert_eq!(read_index_directly(&mut open(name, opening).await, 3).await, None);
        }
    });
}

#[test]
fn audit_entries_commit_whichever_follower_is_away_and_reach_both() {
    let cluster = Cluster::start();
    cluster.run(1, async |_| {
        let audit = |node: usize| cluster.node(node).groups().get(GroupId::Audit(0)).unwrap();
        let tick = of_the_cluster(Command::Tick(()));
        audit(1).change(&Step::Transfer(NodeId(1)), DEADLINE).await.unwrap();
        for away in [2, 3] {
            cluster.node(away).groups().router().cut_off(true);
            for _ in 0..3 {
                audit(1).propose(&tick, DEADLINE).await.unwrap();
            }
            cluster.node(away).groups().router().cut_off(false);
            let written = audit(1).linearize(DEADLINE).await.unwrap();
            for node in [2, 3] {
                audit(node).applied(written, DEADLINE).await.unwrap();
            }
        }
    });
}

#[test]
fn only_the_current_vote_of_a_follower_replaces_the_heartbeat_round() {
    let cluster = Cluster::start();
    cluster.run(1, async |_| {
        let (mut read_index, groups) = (pipe(&cluster).await, cluster.node(1).groups());
        let group = groups.get(RECORDS).unwrap();
        let cut_off_others = |cut_off| [2, 3].map(|node| cluster.node(node).groups().router().cut_off(cut_off));
        let vote = |age| Some(peer::Vote { term: group.status().term - age, node: 1, committed: true });
        until("node 1 answers without reaching anybody", async || {
            cut_off_others(false);
            group.change(&Step::Transfer(NodeId(1)), DEADLINE).await.unwrap();
            let committed = group.linearize(DEADLINE).await.unwrap();
            cut_off_others(true);
            let reply = read_index(3, RECORDS, vote(0)).await.ok().filter(|reply| reply.fault.is_none());
            reply.inspect(|reply| assert!(reply.index >= committed)).is_some()
        })
        .await;
        assert!(!read_index(3, RECORDS, vote(1)).await.is_ok_and(|reply| reply.fault.is_none()));
    });
}

#[test]
fn outboxes_drain_on_every_replica_across_a_change_of_leader() {
    let cluster = Cluster::start();
    cluster.run(1, async |channel| {
        let groups = cluster.node(1).groups();
        until("pipes are in use", async || groups.iter().all(|group| group.machine().level() >= Level::LEAN)).await;
        let writes = (0..24).map(|_| async {
            let (mut client, request) = (LookoutsClient::new(channel.clone()), create("Persis Almqvist"));
            until("it is written", async || client.create(officer_request(request.clone())).await.is_ok()).await;
        });
        futures_util::future::join_all(writes).await;
        for group in groups.records() {
            let next = NodeId(group.leader().map_or(1, |leader| leader.0 % 3 + 1));
            group.change(&Step::Transfer(next), DEADLINE).await.unwrap();
        }
        groups.linearize(DEADLINE).await.unwrap();
        let posted = Vec::from_iter(groups.records().flat_map(|group| group.read(|state| state.all_posted()).unwrap()));
        assert!(posted.iter().map(|(_, last)| last).sum::<u64>() >= 24);
        for groups in [1, 2, 3].map(|node| cluster.node(node).groups()) {
            let audit = groups.get(GroupId::Audit(0)).unwrap();
            until("all are delivered and deleted", async || {
                posted.iter().all(|(queue, last)| audit.read(|state| state.cursor(*queue)).unwrap() >= *last)
                    && groups.records().all(|group| group.read(|state| state.outbox_length(1)).unwrap() == 0)
            })
            .await;
        }
    });
}

#[test]
fn a_large_message_is_not_decoded_for_a_stranger() {
    let cluster = Cluster::start();
    let user = format!("portcullis://cluster/{}/user/ann", cluster.node(1).groups().router().cluster());
    cluster.run(1, async |_| {
        let mut grpc = tonic::client::Grpc::new(cluster.channel_with(1, Some(user.clone())));
        for (path, expected) in [
            ("/portcullis.v1.Screening/Screen", "portcullis-user: is missing"),
            ("/portcullis.v1.Work/Wait", "portcullis-user: is missing"),
            ("/portcullis.peer.v1.Peer/Propose", "length limit exceeded"),
        ] {
            for (bytes, is_decoded) in [(100, true), (100_000, false)] {
                grpc.ready().await.unwrap();
                let request = tonic::Request::new(proto::rpc::Bytes::from(vec![0xff; bytes]));
                let refusal = grpc.unary(request, path.parse().unwrap(), proto::rpc::RawCodec).await.unwrap_err();
                let expected = if is_decoded { "failed to decode" } else { expected };
                assert!(refusal.message().contains(expected), "{path}: {refusal}");
            }
        }
    });
}
