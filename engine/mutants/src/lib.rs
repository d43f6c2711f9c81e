//! The list of mutants: known bugs of consensus systems that the simulator puts back, to test that its checkers find them.
//!
//! Other crates depend on this one only under their feature `mutants`, so a product build does not contain it.
//! Each bug lives in a `planted.rs`, which that feature compiles in place of the `rules.rs` beside it.
//!
//! Invariant: at most one mutant is active, and it is the same for all threads.

#![no_std]
#![forbid(unsafe_code)]

use core::sync::atomic::{AtomicU32, Ordering};

/// Declares the mutants, each with its name on the command line and where the bug comes from.
macro_rules! mutants {
    ($($mutant:ident, $name:literal, $origin:literal;)+) => {
        /// One bug.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        #[repr(u32)]
        #[allow(missing_docs, reason = "the origin says it")]
        pub enum Mutant { $($mutant,)+ }

        impl Mutant {
            /// Every mutant.
            pub const ALL: &[Self] = &[$(Self::$mutant,)+];

            /// The name on the command line.
            #[must_use]
            pub const fn name(self) -> &'static str {
                match self { $(Self::$mutant => $name,)+ }
            }

            /// The bug, and who had it or which rule forbids it.
            #[must_use]
            pub const fn origin(self) -> &'static str {
                match self { $(Self::$mutant => $origin,)+ }
            }
        }
    };
}

mutants! {
    OwnVoteBeforeFlush, "own-vote-before-flush", "a candidate counts its own vote before it is on disk (thesis 3.8)";
    VoteBeforeFlush, "vote-before-flush", "a vote is answered before it is on disk (Raft 5.1, figure 2)";
    VoteNotKept, "vote-not-kept", "the vote is not part of the stored hard state (Raft figure 2)";
    SecondVote, "second-vote", "a second candidate of the same term gets the vote too (Raft 5.2)";
    VoteWithoutLogCheck, "vote-without-log-check", "a candidate with an older log gets the vote (Raft 5.4.1)";
    ForcedVoteBeforeFlush, "forced-vote-before-flush", "the vote for the node that was asked to lead is answered before it is on disk";
    TimeoutNowAppoints, "timeout-now-appoints", "the node that was asked to lead leads without any vote (thesis 3.10)";
    SeenVoteCounted, "seen-vote-counted", "a refused vote counts as granted (openraft #1220)";
    OwnEntryBeforeFlush, "own-entry-before-flush", "the leader counts its own copy before its flush (etcd #14370)";
    AppendBeforeFlush, "append-before-flush", "a follower acknowledges entries before its flush (Raft figure 2)";
    CommitOlderTerm, "commit-older-term", "an entry of an older term is committed by counting (Raft 5.4.2)";
    CommitBeyondMatch, "commit-beyond-match", "a follower commits what the leader did not check (Raft 5.3)";
    AppendWithoutPrevCheck, "append-without-prev-check", "entries are taken whatever precedes them (Raft 5.3)";
    LateAppendTruncates, "late-append-truncates", "a late AppendEntries removes what it does not name (openraft #511)";
    HeartbeatCommitsAnything, "heartbeat-commits-anything", "a heartbeat commits what the follower holds, whether it is the leader's or not (cockroachdb #122690)";
    LossIgnored, "loss-ignored", "a leader takes a voter that lost the end of its log for one that answers late, for ever";
    LossForgotten, "loss-forgotten", "a voter that has learned that it lost the end of its log votes for whoever lacks it too (FAST 2018)";
    ReadContextReused, "read-context-reused", "late heartbeat answers confirm a later read (etcd #20418)";
    AnswerConfirmsAnyRound, "answer-confirms-any-round", "the answer to a gathered heartbeat confirms rounds that it was not sent for";
    ReadBeforeOwnCommit, "read-before-own-commit", "a new leader reads before it committed anything (etcd #7331)";
    ReadWithoutQuorum, "read-without-quorum", "a leader reads without asking anybody (thesis 6.4)";
    ReadBeforeApply, "read-before-apply", "a confirmed read does not wait for the apply (thesis 6.4)";
    LeaseKeptInTransfer, "lease-kept-in-transfer", "a lease is held while leadership is handed over (thesis 6.4.1)";
    LeaseWithoutDrift, "lease-without-drift", "a lease is not shortened by the drift of clocks (thesis 6.4.1)";
    LeaseIgnoresPauses, "lease-ignores-pauses", "a lease is counted in ticks, which stand still while a process is paused";
    FollowerReadBeforeApply, "follower-read-before-apply", "a follower answers before it applied the index it was sent (thesis 6.4)";
    BackupWithoutPause, "backup-without-pause", "a backup takes each group at the index at which it happens to find it";
    HungDiskCounts, "hung-disk-counts", "a replica whose disk hangs counts for a majority";
    VoterWithoutProof, "voter-without-proof", "a change of members relies on any voter that answers and lacks few entries";
    IdleDiskUntried, "idle-disk-untried", "a disk that hangs counts for a majority as long as nobody writes";
    StalledLeaderStays, "stalled-leader-stays", "a leader whose disk hangs goes on leading (etcd #15247)";
    ReplyByIndexAlone, "reply-by-index-alone", "a reply goes to whoever waits at the index, whatever the term";
    RetryAppliedTwice, "retry-applied-twice", "sessions are not looked up: a retry is applied again (thesis 6.3)";
    UnknownToldAsFailed, "unknown-told-as-failed", "requests of a lost leadership are reported as certainly not done";
    AppliedAheadOfData, "applied-ahead-of-data", "the applied index moves past an entry not applied (etcd #13766)";
    FlushErrorIgnored, "flush-error-ignored", "a failed flush counts as done (fsyncgate; Rebello 2020)";
    DurableOutOfOrder, "durable-out-of-order", "a finished flush reports earlier unfinished ones as durable";
    CorruptionTakenForTorn, "corruption-taken-for-torn", "a damaged batch ends the log like a torn one (Alagappan 2018)";
    HardStateDropped, "hard-state-dropped", "recovery forgets the stored term and vote";
    FirstStartOnlyOnce, "first-start-only-once", "a node whose first start was interrupted is taken for one that was made, and its log for lost";
    WipedFounderLetIn, "wiped-founder-let-in", "a founder whose disk was wiped starts as a new one and takes part (Raft 5.1: what a server promised is durable)";
    LateWritesIgnored, "late-writes-ignored", "a log is read while a write of a killed process is still on its way (tigerbeetle #2578)";
    ReadTakenForFlushed, "read-taken-for-flushed", "what recovery reads counts as durable although nobody flushed it";
    StaleBatchAccepted, "stale-batch-accepted", "recovery takes what a recycled segment held before";
    MarkBeforeFile, "mark-before-file", "the log refers to a snapshot whose file is not finished";
    ReceivedUnfinished, "received-unfinished", "a snapshot that came in is installed before its file is finished";
    InstallWithoutMark, "install-without-mark", "a leader's snapshot replaces the log in memory only";
    OlderSnapshotRemovedEarly, "older-snapshot-removed-early", "the older snapshot goes before the newer one's mark is durable";
    SessionsNotInSnapshot, "sessions-not-in-snapshot", "sessions are not part of a snapshot (thesis 6.3)";
    SnapshotOneAhead, "snapshot-one-ahead", "a snapshot says it holds an entry that it does not (etcd #13766)";
    SnapshotWithoutPreImages, "snapshot-without-pre-images", "keys that change while a snapshot is taken are not in it as they were";
    MembersWhenCommitted, "members-when-committed", "a configuration is in force when it is committed, not when it is in the log (Raft 6)";
    JointByIncoming, "joint-by-incoming", "a joint configuration commits by the incoming majority alone (thesis 4.3)";
    JointVotesByOutgoing, "joint-votes-by-outgoing", "the outgoing majority alone elects in a joint configuration (thesis 4.3)";
    RemovedLeaderCounts, "removed-leader-counts", "a leader that lost its vote leads on and counts its own copy (thesis 4.2.2)";
    LearnerCounts, "learner-counts", "copies of learners count for commits (thesis 4.2.1)";
    SecondChange, "second-change", "a change of members begins before the one before is committed (raft-dev 2015)";
    OutdatedTarget, "outdated-target", "a leader drives its group to the members of an older topology than the leader before it";
    DroppedWithoutProof, "dropped-without-proof", "a node discards a replica as soon as the topology places it elsewhere";
    SnapshotMembersIgnored, "snapshot-members-ignored", "a leader's snapshot does not bring its members (thesis 5.1)";
    TruncatedMembersStay, "truncated-members-stay", "a configuration outlives its truncated entry (etcd #13466)";
    ForgetfulVotes, "forgetful-votes", "a replica does not know that it discarded a log, and votes before it holds it again (thesis 4.2.1)";
    DamagedFrameTaken, "damaged-frame-taken", "checksums of frames are not compared";
    ReadyAtAnyCommit, "ready-at-any-commit", "a restarted node is ready when it has what a leader called committed before it knew (commit 0)";
    LeftOutForEver, "left-out-for-ever", "a member that a commit did not need gets the entries only with the next ones, which may never come";
    HeldForEver, "held-for-ever", "requests that wait for others wait until these come, for ever if need be";
    FlushHeldForEver, "flush-held-for-ever", "a small flush waits for more records, which may never come";
    RightsOfTheBeginning, "rights-of-the-beginning", "a client keeps the permissions that its user had when it connected";
    TimeNotInSnapshot, "time-not-in-snapshot", "a snapshot does not say what time the log had: keys that were absent are there again";
    DueKeyShown, "due-key-shown", "a leader shows a key whose time has come until its log says so (redis #1768)";
    NamedDoneAgain, "named-done-again", "a write that comes again with its name takes effect again";
    QueueUnbounded, "queue-unbounded", "a shard takes requests beyond its bound";
    NoBudget, "no-budget", "writes are taken until the kernel kills the nodes";
    OnlyLeaderHasBudget, "only-leader-has-budget", "a leader takes writes that a smaller voter has no memory for";
    DeletesNeedRoom, "deletes-need-room", "a node without space refuses deletes too, so nobody can make space";
    FollowerTakesAnything, "follower-takes-anything", "a follower that returns catches up until it is killed";
    SnapshotBesideState, "snapshot-beside-state", "a leader's snapshot is always loaded beside the old state";
    MovedWithoutRoom, "moved-without-room", "a group is moved to a node that cannot hold it";
    LogIgnoresVolume, "log-ignores-volume", "a log grows as its settings allow, until no snapshot fits on the disk";
    LogWithoutReserve, "log-without-reserve", "writes fill the last bytes of a log, so that no delete and no new leader gets in";
    OwnClockBelieved, "own-clock-believed", "a leader writes its clock into the log, whatever the other clocks say";
    LogWaitsForClocks, "log-waits-for-clocks", "the time of a log that is ahead waits for the clocks, and no lock ends";
    SlowLeaderStays, "slow-leader-stays", "a leader whose disk is far slower than the others goes on leading";
    SlowWithoutComparison, "slow-without-comparison", "a leader hands over because its disk is slow, although all disks are";
    UnfitNodePreferred, "unfit-node-preferred", "the balance of leaders gives groups back to a node that is slow";
    RepairByMajority, "repair-by-majority", "a repair goes on when a majority of the nodes has answered";
    RepairByOldAnswer, "repair-by-old-answer", "a repair counts an answer to an earlier incarnation or round";
    RepairVotesAgain, "repair-votes-again", "a repaired replica may vote in the highest term that the others know";
    RepairWithoutFloor, "repair-without-floor", "a repaired replica votes before it holds what it may have acknowledged";
    RepairEndsEarly, "repair-ends-early", "the new log replaces the damaged one before its bounds are durable";
    IdleWhileMemberLags, "idle-while-member-lags", "a leader quiesces although a member lacks entries";
    ClocksDriveLog, "clocks-drive-log", "the time of a log follows wall clocks that jump ahead, and locks end at once";
    ClocksAtEveryElection, "clocks-at-every-election", "a new leader takes the time from the wall clocks, although a replica has counted it";
    TimeFromReplayingState, "time-from-replaying-state", "a leader takes the time of its log from a state that has not caught up";
    ReachIgnored, "reach-ignored", "a log whose end was erased is taken for a shorter one";
    FarFollowerLeftBehind, "far-follower-left-behind", "a snapshot goes one chunk per round trip, and the log moves on meanwhile";
    RemovalWaitsForRepair, "removal-waits-for-repair", "the removal of a dead node waits for a repair that waits for the removal";
    NetworkNotJudged, "network-not-judged", "a leader whose network is far worse than that of the others goes on leading";
    FlappingNodePreferred, "flapping-node-preferred", "a node that comes and goes gets its groups back each time";
    ReplayPeakIgnored, "replay-peak-ignored", "data moves between groups without snapshots, until a start needs more than the budget";
    StartLoadsAnything, "start-loads-anything", "a start loads every snapshot, whatever the memory holds";
    OldSizesCount, "old-sizes-count", "a node that catches up reports its old states, and stops the writes of a cluster whose data fits";
    StarvedForEver, "starved-for-ever", "a replica that cannot get through its log waits there, although the present state would fit";
    SmallLeaderOverdraws, "small-leader-overdraws", "a leader without memory for its log passes its budget, although another voter could lead";
    FullWriteStops, "full-write-stops", "a write of the log that finds no space, as in a copied file, stops the node";
    DamagedLogKeepsSpace, "damaged-log-keeps-space", "a repair waits for the space that the damaged log holds";
    ReshardingLosesVote, "resharding-loses-vote", "a node that changes its number of shards forgets whom it voted for (Raft figure 2)";
    ReshardingLosesFloor, "resharding-loses-floor", "a node that changes its number of shards forgets what earlier logs may have acknowledged";
    ReshardingLosesTail, "resharding-loses-tail", "a node that changes its number of shards keeps only the entries that it knows to be committed";
    DamageSpreads, "damage-spreads", "a change of the number of shards discards sound groups with the damaged ones that share their new shard";
    LostGroupForgotten, "lost-group-forgotten", "a group of a damaged log begins empty in its new shard, without a repair";
    ReshardingMarkedEarly, "resharding-marked-early", "new logs count as complete before they are written";
    RenamesNotFinished, "renames-not-finished", "a start does not finish the renames of a repair that a crash has interrupted";
    RestoreUnmarked, "restore-unmarked", "a node starts from a restore that was interrupted";
    UsersOfOwnReplica, "users-of-own-replica", "a node goes by the users in its replica of group 0, however far behind that is";
    UsersNotVouchedFor, "users-not-vouched-for", "a restarted node leads groups but serves no user, because it has other shards than the leader of group 0";
    LeftBehindStays, "left-behind-stays", "a node that has missed a change of the number of shards stays cut off";
    VolumeSplitEvenly, "volume-split-evenly", "every shard gets the same part of the free space, whatever its data needs";
    HeldPassesBudget, "held-passes-budget", "a follower loads all that it has held at different times, although its budget is the same";
    NewLeaderOverdraws, "new-leader-overdraws", "a replica without memory wins an election, and passes its budget before the other voters have answered";
    ZonesIgnored, "zones-ignored", "a zone may hold the majority of a group, although there are three";
    StateFreedAtOnce, "state-freed-at-once", "a state that is replaced or dropped is freed in one turn";
    TimeCountsFromArrival, "time-counts-from-arrival", "a follower that was paused loses that time, and moves all absolute times when it leads";
    SmallCorrectionIgnored, "small-correction-ignored", "a small correction of the wall clocks is not recorded, and a restart takes it from every lock";
    HalfTransaction, "half-transaction", "a limit refuses one command of a transaction, and the others take effect";
    PipelineHole, "pipeline-hole", "a busy group refuses some commands of a Redis pipeline";
    RefusalEndsLease, "refusal-ends-lease", "followers vote as soon as their leader refuses connections, although it lives and holds a lease";
    StaleTailStays, "stale-tail-stays", "a full log refuses the append that would cut the entries which keep it full";
    StrandedForEver, "stranded-for-ever", "a replica whose entries keep its log full waits for a leader that it does not reach";
    TailOutgrowsFollowers, "tail-outgrows-followers", "a leader keeps more uncommitted entries than the logs of its followers can take";
    FullLinkIsSilence, "full-link-is-silence", "a leader is deposed because its heartbeats wait behind its entries";
    SilenceExcusedForEver, "silence-excused-for-ever", "a leader that falls silent within a frame is never replaced";
    ScriptUnchecked, "script-unchecked", "the effect of a script is applied although its keys have changed since it ran";
    ScriptDrawsAgain, "script-draws-again", "a script's `SPOP` is logged as it is, and removes another member than it has returned";
    FailedScriptLogged, "failed-script-logged", "the commands of a script that has failed are logged";
    LeaderWaitsForOwnDisk, "leader-waits-for-own-disk", "no commit round begins while the leader's own disk pauses";
    FullLinkExcusesLeader, "full-link-excuses-leader", "a leader behind a slow link stays, because a link that is full is not judged";
    IdleLinksCompared, "idle-links-compared", "a leader hands over to peers whose links are as slow, because theirs are idle";
    OlderCopyVotes, "older-copy-votes", "an older copy of a node takes part, although a peer remembers a later position of its log";
    SpareReplicaCircles, "spare-replica-circles", "a node with one replica more than another gives it away, and so the moves never end";
    OnlyNodesEven, "only-nodes-even", "the placement `even` evens out the nodes, and leaves a whole shard on one core";
    BalanceBeforeZones, "balance-before-zones", "a move for balance puts the majority of a group into one zone";
    BalanceWithoutAgreement, "balance-without-agreement", "groups are evened out although some nodes have the placement `ring`";
    LostNodeKeepsGroups, "lost-node-keeps-groups", "nobody takes over the groups of a node that is gone for good";
    RebuildIgnoresZones, "rebuild-ignores-zones", "the groups of a failed zone pile up in the other zones";
    MoveWaitsForTheDead, "move-waits-for-the-dead", "a move to a node that has died is never planned again";
}

const NONE: u32 = u32::MAX;
static ACTIVE: AtomicU32 = AtomicU32::new(NONE);

/// Activates one mutant for the whole process, or none.
pub fn activate(mutant: Option<Mutant>) {
    ACTIVE.store(mutant.map_or(NONE, |mutant| mutant as u32), Ordering::Relaxed);
}

/// Whether this bug is to be there now.
#[must_use]
pub fn is_active(mutant: Mutant) -> bool {
    ACTIVE.load(Ordering::Relaxed) == mutant as u32
}
