//! The mutants as releases export them. This enum gets no variant: the whole list is in `internal.rs`.

use crate::internal;

macro_rules! frozen {
    ($($mutant:ident)+) => {
        /// One bug.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        #[repr(u32)]
        #[allow(missing_docs, reason = "the origin says it")]
        pub enum Mutant { $($mutant,)+ }

        impl Mutant {
            /// Every variant.
            pub const ALL: &[Self] = &[$(Self::$mutant,)+];

            const fn listed(self) -> internal::Mutant {
                match self { $(Self::$mutant => internal::Mutant::$mutant,)+ }
            }
        }
    };
}

frozen! {
    OwnVoteBeforeFlush VoteBeforeFlush VoteNotKept SecondVote VoteWithoutLogCheck ForcedVoteBeforeFlush
    TimeoutNowAppoints SeenVoteCounted OwnEntryBeforeFlush AppendBeforeFlush CommitOlderTerm CommitBeyondMatch
    AppendWithoutPrevCheck LateAppendTruncates HeartbeatCommitsAnything LossIgnored LossForgotten ReadContextReused
    AnswerConfirmsAnyRound ReadBeforeOwnCommit ReadWithoutQuorum ReadBeforeApply LeaseKeptInTransfer LeaseWithoutDrift
    LeaseIgnoresPauses FollowerReadBeforeApply StalledLeaderStays ReplyByIndexAlone RetryAppliedTwice
    UnknownToldAsFailed AppliedAheadOfData FlushErrorIgnored DurableOutOfOrder CorruptionTakenForTorn HardStateDropped
    FirstStartOnlyOnce WipedFounderLetIn LateWritesIgnored ReadTakenForFlushed StaleBatchAccepted MarkBeforeFile
    ReceivedUnfinished InstallWithoutMark OlderSnapshotRemovedEarly SessionsNotInSnapshot SnapshotOneAhead
    SnapshotWithoutPreImages MembersWhenCommitted JointByIncoming JointVotesByOutgoing RemovedLeaderCounts LearnerCounts
    SecondChange OutdatedTarget DroppedWithoutProof SnapshotMembersIgnored TruncatedMembersStay ForgetfulVotes
    DamagedFrameTaken ReadyAtAnyCommit LeftOutForEver HeldForEver FlushHeldForEver RightsOfTheBeginning
    TimeNotInSnapshot DueKeyShown NamedDoneAgain QueueUnbounded NoBudget OnlyLeaderHasBudget DeletesNeedRoom
    FollowerTakesAnything SnapshotBesideState MovedWithoutRoom LogIgnoresVolume LogWithoutReserve OwnClockBelieved
    LogWaitsForClocks SlowLeaderStays SlowWithoutComparison UnfitNodePreferred RepairByMajority RepairByOldAnswer
    RepairVotesAgain RepairWithoutFloor RepairEndsEarly
}

impl Mutant {
    /// The name on the command line.
    #[must_use]
    pub const fn name(self) -> &'static str {
        self.listed().name()
    }

    /// The bug, and who had it or which rule forbids it.
    #[must_use]
    pub const fn origin(self) -> &'static str {
        self.listed().origin()
    }
}

impl From<Mutant> for internal::Mutant {
    fn from(mutant: Mutant) -> Self {
        mutant.listed()
    }
}

/// Activates one mutant for the whole process, or none.
pub fn activate(mutant: Option<Mutant>) {
    internal::activate(mutant.map(Mutant::listed));
}

/// Whether this bug is to be there now.
#[must_use]
pub fn is_active(mutant: Mutant) -> bool {
    internal::is_active(mutant.listed())
}
