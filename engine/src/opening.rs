//! The request that opens a session, as a leader writes it to the log.
//!
//! In a secured cluster the leader adds a random salt. The session id is derived from it, so it cannot be guessed. The
//! salt uses the field that holds the session in other requests. No leader accepts a salted request from a client,
//! whichever protocol it speaks.
//! Invariant: the group is the only part of the logged request that the client chose.

use ringraft_net::wire::{ArchivedRequest, Consistency, OperationRef, RequestRef};

/// This bit marks session ids that are hashes. Log positions never have it.
pub(crate) const SECRET: u64 = 1 << 63;

/// Whether this session id is predictable.
#[inline]
pub(crate) fn can_be_guessed(client: u64) -> bool {
    client != 0 && client & SECRET == 0
}

/// Appends the archive of a request that opens a session. A salt of 0 means no salt.
pub(crate) fn append_open_session(group: u32, salt: u64, out: &mut Vec<u8>) {
    let operations = &[OperationRef::OpenSession { group }];
    let consistency = Consistency::Linearizable;
    RequestRef { client: salt, sequence: 0, acknowledged: 0, consistency, operations }.append_to(out);
}

/// The salt, if the request opens a session and has one.
#[inline]
pub(crate) fn session_salt(request: &ArchivedRequest) -> Option<u64> {
    let (salt, sequence) = (request.client.to_native(), request.sequence.to_native());
    if salt == 0 || sequence != 0 {
        return None; // every write of a session has a sequence
    }
    let mut operations = request.operations();
    let is_opening = matches!((operations.next(), operations.next()), (Some(OperationRef::OpenSession { .. }), None));
    is_opening.then_some(salt)
}

#[cfg(test)]
mod tests {
    use ringraft_net::limits::Limits;
    use ringraft_net::wire::{validate_request, view_request};

    use super::*;

    #[test]
    fn what_a_leader_writes_no_client_can_send() {
        for salt in [0, 1, u64::MAX, 0xabcd] {
            let mut bytes = Vec::new();
            append_open_session(3, salt, &mut bytes);
            let request = view_request(&bytes).unwrap();
            assert_eq!(session_salt(request), Some(salt).filter(|salt| *salt != 0));
            assert_eq!(validate_request(request, &Limits::CLIENT).is_err(), salt != 0);
        }
    }

    #[test]
    fn other_requests_have_none() {
        for (sequence, operations) in [
            (1, vec![OperationRef::OpenSession { group: 3 }]),
            (0, vec![OperationRef::Get { key: b"k" }]),
            (0, vec![OperationRef::OpenSession { group: 3 }; 2]),
        ] {
            let mut bytes = Vec::new();
            let consistency = Consistency::Linearizable;
            RequestRef { client: 7, sequence, acknowledged: 0, consistency, operations: &operations }
                .append_to(&mut bytes);
            assert_eq!(session_salt(view_request(&bytes).unwrap()), None, "{sequence} {operations:?}");
        }
    }
}
