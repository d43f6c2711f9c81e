//! The mutants, for code whose bugs have not moved to a `planted.rs` yet.

#[cfg(feature = "mutants")]
pub use ringraft_mutants::{Mutant, is_active};

/// One bug.
#[cfg(not(feature = "mutants"))]
#[derive(Clone, Copy)]
#[allow(missing_docs, reason = "ringraft-mutants describes them")]
pub enum Mutant {
    OwnVoteBeforeFlush,
    VoteBeforeFlush,
    VoteNotKept,
    SecondVote,
    VoteWithoutLogCheck,
    ForcedVoteBeforeFlush,
    TimeoutNowAppoints,
    SeenVoteCounted,
    OwnEntryBeforeFlush,
    AppendBeforeFlush,
    CommitOlderTerm,
    CommitBeyondMatch,
    AppendWithoutPrevCheck,
    LateAppendTruncates,
    HeartbeatCommitsAnything,
    LossIgnored,
    LossForgotten,
    ReadContextReused,
    AnswerConfirmsAnyRound,
    ReadBeforeOwnCommit,
    ReadWithoutQuorum,
    ReadBeforeApply,
    LeaseKeptInTransfer,
    LeaseWithoutDrift,
    LeaseIgnoresPauses,
    FollowerReadBeforeApply,
    StalledLeaderStays,
    ReplyByIndexAlone,
    RetryAppliedTwice,
    UnknownToldAsFailed,
    AppliedAheadOfData,
    FlushErrorIgnored,
    DurableOutOfOrder,
    CorruptionTakenForTorn,
    HardStateDropped,
    FirstStartOnlyOnce,
    WipedFounderLetIn,
    LateWritesIgnored,
    ReadTakenForFlushed,
    StaleBatchAccepted,
    MarkBeforeFile,
    ReceivedUnfinished,
    InstallWithoutMark,
    OlderSnapshotRemovedEarly,
    SessionsNotInSnapshot,
    SnapshotOneAhead,
    SnapshotWithoutPreImages,
    MembersWhenCommitted,
    JointByIncoming,
    JointVotesByOutgoing,
    RemovedLeaderCounts,
    LearnerCounts,
    SecondChange,
    OutdatedTarget,
    DroppedWithoutProof,
    SnapshotMembersIgnored,
    TruncatedMembersStay,
    ForgetfulVotes,
    DamagedFrameTaken,
    ReadyAtAnyCommit,
    LeftOutForEver,
    HeldForEver,
    RightsOfTheBeginning,
    TimeNotInSnapshot,
    DueKeyShown,
    NamedDoneAgain,
    QueueUnbounded,
}

/// No bug is active in this build.
#[cfg(not(feature = "mutants"))]
#[must_use]
#[inline(always)]
pub const fn is_active(_: Mutant) -> bool {
    false
}
