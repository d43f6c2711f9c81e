//! Golden bytes of admin requests and replies.

use ringraft_net::frame;
use ringraft_net::wire::{
    self, AdminRefusal, AdminReply, AdminRequest, BackupFile, BackupSource, BackupStep, EntryTimes, GroupIndex,
};

use super::check;

#[test]
fn admin_requests() {
    let addresses = || vec![String::from("a:7000"), String::from("10.0.0.4:7001")];
    let requests = [
        (
            "transfer",
            r"
                5252 01 0c 21000000 00000000 05000000 3d4e729c 28ac3d70
                00 03000000 0200000000000000 0000000000000000000000000000000000000000 # Transfer: group, to, unused
            ",
            AdminRequest::Transfer { group: 3, to: 2 },
        ),
        (
            "snapshot",
            r"
                5252 01 0c 21000000 00000000 05000000 8b058c87 1c7c15f4
                01 03000000 00000000000000000000000000000000000000000000000000000000 # Snapshot: group, unused
            ",
            AdminRequest::Snapshot { group: 3 },
        ),
        (
            "topology",
            r"
                5252 01 0c 21000000 00000000 05000000 a7092c2f cf5403a4
                02 0000000000000000000000000000000000000000000000000000000000000000 # Topology, unused
            ",
            AdminRequest::Topology,
        ),
        (
            "reload",
            r"
                5252 01 0c 21000000 00000000 05000000 ead32442 5409a257
                06 0000000000000000000000000000000000000000000000000000000000000000 # Reload, unused
            ",
            AdminRequest::Reload,
        ),
        (
            "add node",
            r"
                5252 01 0c 3e000000 00000000 05000000 ee1f2451 f9aa7c8f
                31302e302e302e343a37303031613a37303030ffff8d000000ebffffff
                03 0400000000000000 e7ffffff02000000 0500000000000000 0000000000000000 # AddNode: node, addresses, instance, unused
            ",
            AdminRequest::AddNode { node: 4, addresses: addresses(), instance: 5 },
        ),
        (
            "remove node",
            r"
                5252 01 0c 21000000 00000000 05000000 98c6cd00 1172b663
                04 0400000000000000 000000000000000000000000000000000000000000000000 # RemoveNode: node, unused
            ",
            AdminRequest::RemoveNode { node: 4 },
        ),
        (
            "replace node",
            r"
                5252 01 0c 3e000000 00000000 05000000 57c5cb25 e6ff66a9
                31302e302e302e343a37303031613a37303030ffff8d000000ebffffff
                05 0300000000000000 0400000000000000 dfffffff02000000 0500000000000000 # ReplaceNode: old, node, addresses, instance
            ",
            AdminRequest::ReplaceNode { old: 3, node: 4, addresses: addresses(), instance: 5 },
        ),
    ];
    for (name, golden, request) in requests {
        check_question(name, golden, request);
    }
}

fn check_question(name: &str, golden: &str, request: AdminRequest) {
    check(name, golden, |out| _ = request.append_frame(out, 5));
    let mut bytes = Vec::new();
    request.append_frame(&mut bytes, 5);
    assert_eq!(wire::view_admin_request(&bytes[frame::HEADER_BYTES..]), Ok(request));
}

#[test]
fn answers() {
    let message = String::from("node 2 has no vote");
    let replies = [
        (
            "transferred",
            r"
            5252 01 0d 15000000 00000000 05000000 36977757 7d1d0de1
            00 03000000 0200000000000000 0400000000000000
        ",
            AdminReply::Transferred { group: 3, leader: 2, term: 4 },
        ),
        (
            "not leader",
            r"
            5252 01 0d 15000000 00000000 05000000 47f285a7 d871a024
            01 03000000 010200000000000000 00000000000000
        ",
            AdminReply::NotLeader { group: 3, leader: Some(2) },
        ),
        (
            "moved",
            r"
            5252 01 0d 15000000 00000000 05000000 728e867f 40c26721
            02 03000000 0100 0000000000000000000000000000
        ",
            AdminReply::Moved { group: 3, shard: 1 },
        ),
        (
            "not done",
            r"
            5252 01 0d 27000000 00000000 05000000 5f1db841 8f865a44
            6e6f6465203220686173206e6f20766f7465
            03 03 92000000ecffffff 0000000000000000000000
        ",
            AdminReply::Refused { code: AdminRefusal::NotAVoter, message },
        ),
    ];
    check_answers(&replies);
}

#[test]
fn answers_about_nodes_and_snapshots() {
    let shared = vec![(String::from("groups"), String::from("4")), (String::from("cluster_id"), String::from("00ff"))];
    let replies = [
        (
            "not allowed",
            r"
                5252 01 0d 15000000 00000000 05000000 f2962a80 fea09fc1
                03 08 ffffffffffffffff 0000000000000000000000 # Refused: code, message, unused
            ",
            AdminReply::Refused { code: AdminRefusal::NotAllowed, message: String::new() },
        ),
        (
            "failed",
            r"
                5252 01 0d 15000000 00000000 05000000 4f6169b7 7062d07b
                03 09 ffffffffffffffff 0000000000000000000000 # Refused: code, message, unused
            ",
            AdminReply::Refused { code: AdminRefusal::Failed, message: String::new() },
        ),
        (
            "snapshot taken",
            r"
                5252 01 0d 15000000 00000000 05000000 ee1fcd25 2e2f2225
                04 03000000 0201000000000000 0000000000000000 # SnapshotTaken: group, index, unused
            ",
            AdminReply::SnapshotTaken { group: 3, index: 0x0102 },
        ),
        (
            "topology reported",
            r"
                5252 01 0d 4a000000 00000000 05000000 bfae7b9f 2a82371c
                7b2265706f6368223a317d636c75737465725f696467726f757073ffff34ffffffffffffff8a000000e6ffffff30306666ffffffff
                05 8b000000caffffff d7ffffff02000000 00000000 # Topology: text, settings, unused
            ",
            AdminReply::Topology { text: String::from("{\"epoch\":1}"), shared },
        ),
        (
            "reloaded",
            r"
                5252 01 0d 36000000 00000000 05000000 369a6416 f6e34565
                6469676573745f6d7389000000f7ffffff353030ffffffffff67726f757073ffff
                06 e7ffffff01000000 efffffff01000000 00000000 # Reloaded: changed, restart, unused
            ",
            AdminReply::Reloaded {
                changed: vec![(String::from("digest_ms"), String::from("500"))],
                restart: vec![String::from("groups")],
            },
        ),
    ];
    check_answers(&replies);
}

#[test]
fn times_of_an_entry() {
    let question = r"
        5252 01 0c 21000000 00000000 05000000 c5f81d18 f678c7a8
        07 0000000000000000000000000000000000000000000000000000000000000000 # Times, unused
    ";
    check_question("times", question, AdminRequest::Times);
    let times = EntryTimes {
        group: 3,
        index: 9,
        begun_us: 0x11,
        submitted_us: 0x12,
        durable_us: 0x13,
        applied_us: 0x14,
        decided_by: 2,
    };
    let golden = r"
        5252 01 0d 49000000 00000000 05000000 b04fb215 77d3ba8b
        03000000 0900000000000000 1100000000000000 1200000000000000 1300000000000000 1400000000000000 0200000000000000
        07 0100000000000000 c3ffffff01000000 00000000 # Times: node, entries, unused
    ";
    check_answers(&[("times reported", golden, AdminReply::Times { node: 1, entries: vec![times] })]);
}

fn check_answers(replies: &[(&str, &str, AdminReply)]) {
    for (name, golden, reply) in replies {
        check(name, golden, |out| _ = reply.append_frame(out, 5));
        let mut bytes = Vec::new();
        reply.append_frame(&mut bytes, 5);
        assert_eq!(wire::view_admin_reply(&bytes[frame::HEADER_BYTES..]).as_ref(), Ok(reply));
    }
}

#[test]
fn users_and_roles() {
    let question = r"
        5252 01 0c 21000000 00000000 05000000 63eb4f41 bd0c8bbd
        08 0000000000000000000000000000000000000000000000000000000000000000 # Access, unused
    ";
    check_question("access", question, AdminRequest::Access);
    let question = r"
        5252 01 0c 2d000000 00000000 05000000 2f1c3fee ebcaff3e
        7b22666f726d6174223a317d
        09 8c000000f3ffffff 000000000000000000000000000000000000000000000000 # SetAccess: text, unused
    ";
    check_question("set access", question, AdminRequest::SetAccess { text: String::from("{\"format\":1}") });
    let reported = r"
        5252 01 0d 21000000 00000000 05000000 a2474411 f84b16f2
        7b22666f726d6174223a317d
        08 8c000000f3ffffff 000000000000000000000000 # Access: text, unused
    ";
    check_answers(&[("access reported", reported, AdminReply::Access { text: String::from("{\"format\":1}") })]);
}

#[test]
fn pieces_of_a_snapshot() {
    let question = r"
        5252 01 0c 21000000 00000000 05000000 2a51d1a1 f9363e83
        0a 03000000 0900000000000000 0010000000000000 000000000000000000000000 # ReadSnapshot: group, index, offset, unused
    ";
    check_question("read snapshot", question, AdminRequest::ReadSnapshot { group: 3, index: 9, offset: 4_096 });
    let answer = r"
        5252 01 0d 19000000 00000000 05000000 34e30ff2 e8a9216c
        52534e50
        09 0020000000000000 f3ffffff04000000 00000000 # SnapshotPiece: file_bytes, bytes, unused
    ";
    check_answers(&[("piece", answer, AdminReply::SnapshotPiece { file_bytes: 8_192, bytes: b"RSNP".to_vec() })]);
}

#[test]
fn steps_of_a_backup() {
    let question = r"
        5252 01 0c 21000000 00000000 05000000 129604af aae8c8b9
        0b 00 00000000000000000000000000000000000000000000000000000000000000 # Backup, Survey, unused
    ";
    check_question("survey", question, AdminRequest::Backup(BackupStep::Survey));

    let question = r"
        5252 01 0c 21000000 00000000 05000000 ef0baf1d e55172a8
        0b 01 f4010000 000000000000000000000000000000000000000000000000000000 # Backup, Hold: time_ms, unused
    ";
    check_question("hold", question, AdminRequest::Backup(BackupStep::Hold { time_ms: 500 }));

    let question = r"
        5252 01 0c 2d000000 00000000 05000000 a315e43d 7849482e
        03000000 0900000000000000 # group, index
        0b 02 f2ffffff01000000 0000000000000000000000000000000000000000000000 # Backup, Pin: snapshots, unused
    ";
    check_question(
        "pin",
        question,
        AdminRequest::Backup(BackupStep::Pin { snapshots: vec![GroupIndex { group: 3, index: 9 }] }),
    );

    let question = r"
        5252 01 0c 21000000 00000000 05000000 4fe7efe9 6e249ded
        0b 03 00000000000000000000000000000000000000000000000000000000000000 # Backup, Progress, unused
    ";
    check_question("progress", question, AdminRequest::Backup(BackupStep::Progress));

    let view = r"
        5252 01 0d 2f000000 00000000 05000000 8a26e1d5 6c6a7523
        03000000 0900000000000000 # group, index
        04000000 0800000000000000 00 01 # group, applied, is_busy, is_reluctant
        0a e5ffffff01000000 e9ffffff01000000 00000000 # BackupView: led, sources, unused
    ";
    let led = vec![GroupIndex { group: 3, index: 9 }];
    let sources = vec![BackupSource { group: 4, applied: 8, is_busy: false, is_reluctant: true }];
    check_answers(&[("view", view, AdminReply::BackupView { led, sources })]);

    let files = r"
        5252 01 0d 21000000 00000000 05000000 eaefe434 5246c26c
        03000000 0020000000000000 # group, file_bytes
        0b f3ffffff01000000 0030000000000000 00000000 # BackupFiles: finished, written_bytes, unused
    ";
    let finished = vec![BackupFile { group: 3, file_bytes: 8_192 }];
    check_answers(&[("files", files, AdminReply::BackupFiles { finished, written_bytes: 12_288 })]);
}
