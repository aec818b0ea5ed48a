//! Restores a cluster onto one new node, from a copy of its rows instead of a backup.

use std::net::TcpListener;
use std::sync::Arc;

use model::base::ids::{Epoch, GroupId, NodeId};
use model::base::time::Clock;
use node_core::runtime::identity::Identity;
use raft::restore::Restoring;
use raft::storage::{Engine, Op};

use super::{CLUSTER, Cluster, DEADLINE, Disk, keyring, until};

impl Cluster {
    /// A new disk with the states of all groups, which node 1 must hold.
    pub fn copy_of_states(&self) -> Disk {
        let disk = Disk::new();
        for group in self.node(1).groups().iter() {
            self.runtime.block_on(group.linearize(DEADLINE)).unwrap();
            let mut rows = Vec::new();
            let mut keep = |key: &[u8], value: &[u8]| {
                rows.push(Op::Put(key.to_vec(), value.to_vec()));
                true
            };
            group.read(|state| state.0.scan(&[0], &[0xff], &mut keep)).unwrap();
            disk.state(group.id()).unwrap().write(rows).unwrap();
        }
        disk
    }

    /// Starts a new epoch on such a disk, at the address of a node that was cut off. Returns the new node once it is ready.
    pub fn restore(&mut self, disk: Disk, groups: Vec<GroupId>, at: u64) -> usize {
        let (node, address) = (NodeId(self.members.len() as u64 + 1), self.address(at).to_string());
        let mut restoring = Restoring::new(Arc::new(disk.clone())).unwrap();
        groups.iter().for_each(|group| restoring.take_empty(*group).unwrap());
        restoring.mend().unwrap();
        let members = [(node, address.clone())].into();
        self.runtime.block_on(restoring.begin(&members, (self.clock(1).now(), Vec::new()))).unwrap();
        let (epoch, key_check) = (Epoch([node.0 as u8; 16]), keyring().check());
        Identity { format: self.level, cluster: CLUSTER, epoch, node, key_check, groups }.write(&disk).unwrap();

        self.runtime.block_on(until("the address is free", async || TcpListener::bind(&address).is_ok()));
        self.members.insert(node, address);
        self.disks.push(disk);
        self.clocks.push(Arc::default());
        let number = node.0 as usize;
        self.nodes.push(Some(self.boot(number)));
        self.runtime.block_on(until("the restored node is ready", async || self.node(number).ready()));
        number
    }

    /// Sends all clients to one node.
    pub fn serve_from(&mut self, node: usize) {
        self.front = Some(node);
    }
}
