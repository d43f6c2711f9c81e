//! Counts of one run, and their sum over many.
//!
//! Invariant: adding is associative, so that the order in which seeds end does not matter.

use std::collections::BTreeMap;

use ringraft_net::status_report::Counters;

use crate::plan::Fault;

macro_rules! counters {
    ($($(#[$doc:meta])* $name:ident;)+) => {
        /// The counters of one run or of many.
        #[derive(Clone, Debug, Default, PartialEq, Eq, serde::Serialize)]
        pub struct Statistics {
            $($(#[$doc])* pub $name: u64,)+
            /// Faults drawn, by class.
            pub faults: BTreeMap<Fault, u64>,
        }

        impl Statistics {
            /// Adds another run's counts.
            pub fn add(&mut self, other: &Self) {
                $(self.$name += other.$name;)+
                for (fault, count) in &other.faults {
                    *self.faults.entry(*fault).or_default() += count;
                }
            }

            /// Name and value of every counter.
            #[must_use]
            pub fn counters(&self) -> Vec<(&'static str, u64)> {
                vec![$((stringify!($name), self.$name),)+]
            }
        }
    };
}

impl Statistics {
    /// Adds a shard's own counters.
    pub(crate) fn count(&mut self, counters: &Counters) {
        self.lease_reads += counters.lease_reads;
        self.follower_reads += counters.follower_reads;
        self.memberships_proposed += counters.memberships_proposed;
        self.replicas_created += counters.replicas_created;
        self.replicas_dropped += counters.replicas_dropped;
        self.damages_found += counters.damages_found;
        self.repairs += counters.repairs;
        self.snapshots_installed += counters.snapshots_installed;
    }
}

counters! {
    /// Calls handed to clients' cores.
    calls;
    /// Calls that succeeded.
    done;
    /// Calls that certainly had no effect.
    failed;
    /// Calls of unknown outcome.
    unknown;
    /// Calls the client's own bounds refused.
    refused_by_client;
    /// Calls that ended because memory or a disk was full.
    refused_for_room;
    /// Components of keys whose linearizability could not be decided within the checker's bound.
    undecided;
    /// Reads that leaders answered by their leases.
    lease_reads;
    /// Reads that followers answered after asking their leaders.
    follower_reads;
    /// Times a replica became leader.
    elections;
    /// Leaders asked to hand over.
    transfers;
    /// Nodes that were admitted to the cluster.
    nodes_added;
    /// Nodes that were asked to leave.
    nodes_removed;
    /// Machines that died, and whose groups the cluster was seen to take over as far as it could.
    nodes_rebuilt;
    /// Changes of the nodes or the factor that the cluster refused as harmful.
    changes_refused;
    /// Requested changes of users.
    users_changed;
    /// Nodes whose machine was destroyed.
    nodes_burnt;
    /// Changes of the topology.
    topologies;
    /// Configurations that leaders proposed.
    memberships_proposed;
    /// Replicas that nodes made.
    replicas_created;
    /// Replicas that nodes discarded.
    replicas_dropped;
    /// Leader snapshots that replaced a replica's log.
    snapshots_installed;
    /// Processes that recovered and served.
    starts;
    /// Starts refused because of lost or damaged files.
    refused_starts;
    /// Founders started as new ones over a disk that was wiped.
    founders_wiped;
    /// Starts that failed with a transient error.
    failed_starts;
    /// Writes that reached a disk after their process was killed.
    late_writes;
    /// Crashes by the nemesis.
    crashes;
    /// Crashes inside an operation.
    traps_sprung;
    /// Nodes that stopped with an error that was injected.
    stops_with_error;
    /// Disk operations.
    disk_operations;
    /// Disk operations that failed.
    disk_errors;
    /// Times that a disk lost flushed writes.
    lies;
    /// Times that a node learnt of such a loss.
    losses_told;
    /// Times that a node was put back to an older copy.
    copies_put_back;
    /// Injected silent corruptions.
    damages;
    /// Damaged files that a running shard found.
    damages_found;
    /// Repairs that were completed.
    repairs;
    /// Crashes that were aimed at a repair.
    crashes_in_repairs;
    /// Damaged nodes that became sound again.
    nodes_healed;
    /// Backups that were completed.
    backups;
    /// Attempts of backups that failed.
    backup_setbacks;
    /// Links established between nodes.
    links;
    /// Links closed because of damaged or foreign frames.
    links_refused;
    /// Parts of streams in which a bit was flipped.
    corrupted_parts;
    /// Sends that travelled frame by frame, outside of a connection.
    datagrams;
    /// Times that back-pressure held a client's requests because it did not read its replies.
    full_connections;
    /// Connections closed because the client did not read.
    overflowed_connections;
    /// Entries committed.
    entries;
    /// Turns of shards.
    turns;
    /// Times that writes were delayed for batching.
    rounds_held;
    /// Always 0: no flush waits for the entries of other leaders.
    flushes_held;
    /// Polls of client connections that were left unread for a while.
    looks;
    /// Events.
    events;
    /// Simulated time in microseconds.
    simulated_us;
}
