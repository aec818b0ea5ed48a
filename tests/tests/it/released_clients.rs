//! Programs that were written against the releases still compile and run (`docs/reference/stability.md`).

use std::process::Command;

use portcullis_tests::{Playground, PlaygroundOptions, workspace_root};

#[path = "../../../formats/released/297350ac/client.rs"]
mod client_297350ac;
#[path = "../../../formats/released/a6ce4d1/client.rs"]
mod client_a6ce4d1;
#[path = "../../../formats/released/fec49ebf/client.rs"]
mod client_fec49ebf;

#[tokio::test(flavor = "multi_thread")]
async fn the_rust_and_json_clients_of_each_release_run_unchanged() {
    // One node, so that a local read sees every write.
    let playground = Playground::start_with(PlaygroundOptions { nodes: 1, ..Default::default() });
    let (address, pki) = (playground.node(1).grpc, playground.path("data/pki"));
    client_a6ce4d1::run(vec![address.clone()], &pki).await.unwrap();
    client_297350ac::run(vec![address.clone()], &pki).await.unwrap();
    client_fec49ebf::run(vec![address.clone()], &pki).await.unwrap();
    for release in ["a6ce4d1", "297350ac", "fec49ebf"] {
        let script = workspace_root().join("formats/released").join(release).join("client.sh");
        let output = Command::new(script).arg(&address).arg(&pki).output().unwrap();
        assert!(output.status.success(), "{release}: {}", String::from_utf8_lossy(&output.stderr));
    }
}
