//! A cluster of one node, as `portcullis init` starts it, and calls to it by their path.

use std::net::TcpListener;

use model::access::people::Ceremony;
use model::base::ids::NodeId;
use model::cluster::level::Level;
use portcullis_node::cut::Cuts;
use proto::rpc::{Bytes, RawCodec};
use tonic::transport::Channel;
use tonic::{Request, Status};

use super::{Cluster, DEADLINE};

impl Cluster {
    /// Starts one node with authentication, which waits to be bootstrapped. Denials suspend nobody on it.
    pub fn alone(ceremony: Ceremony) -> Self {
        // It never restarts, so it needs no port that stays free.
        let address = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().to_string();
        let mut cluster = Self::of_members([(NodeId(1), address)].into(), Cuts::default(), true, Level::NEWEST);
        cluster.ceremony = Some(ceremony);
        cluster.options.counts_denials = false;
        cluster.power_on();
        cluster
    }

    /// Sends encoded messages to `Service/Method`, which may stream. Returns the answers, and the error that ended them.
    pub fn exchange(&self, channel: Channel, call: &str, request: Request<Vec<Bytes>>) -> (Vec<Bytes>, Option<Status>) {
        let mut answers = Vec::new();
        let exchange = async {
            let mut grpc = tonic::client::Grpc::new(channel);
            grpc.ready().await.map_err(|error| Status::unavailable(error.to_string()))?;
            let request = request.map(futures_util::stream::iter);
            let response = grpc.streaming(request, format!("/portcullis.v1.{call}").parse().unwrap(), RawCodec).await?;
            let mut stream = response.into_inner();
            while let Some(answer) = stream.message().await? {
                answers.push(answer);
            }
            Ok::<(), Status>(())
        };
        let ended = self.runtime.block_on(async { tokio::time::timeout(DEADLINE, exchange).await });
        let error = match ended {
            Ok(result) => result.err(),
            Err(_) => Some(Status::deadline_exceeded("the answers did not end")),
        };
        (answers, error)
    }
}
