//! Golden bytes of node reports, repairs and leadership transfer requests.

use ringraft_net::frame;
use ringraft_net::wire::{self, GroupWitness, RepairAnswer, RepairQuestion, Report, ReportedGroup, TransferWish};

use super::check;

#[test]
fn reports() {
    let group = ReportedGroup {
        group: 3,
        term: 4,
        epoch: 5,
        voters: vec![1, 2],
        outgoing: vec![3],
        learners: vec![],
        membership_index: 6,
        behind: vec![2],
        committed_term: 7,
        committed_index: 8,
    };
    let report = Report {
        node: 1,
        epoch: 5,
        release: String::from("0.1.0"),
        requests_per_second: 9,
        leader_priority: 100,
        groups: vec![group],
        topology: String::from("{}"),
        http_address: String::from("a:80"),
        grpc_address: String::from("long.example:8090"),
    };
    check(
        "report",
        r"
            52520110c100000000000000000000005ac713bf4f6d0f6c
            010000000000000002000000000000000300000000000000020000000000000003000000040000000000000005000000
            00000000ccffffff02000000d4ffffff01000000d4ffffff000000000600000000000000c4ffffff0100000007000000
            0000000008000000000000006c6f6e672e6578616d706c653a3830393001000000000000000500000000000000302e31
            2e30ffffff0900000000000000640000007fffffff010000007b7dffffffffffff613a3830ffffffff91000000b3ffff
            ff
        ",
        |out| _ = report.append_frame(out),
    );
    let head = |frame: &[u8]| frame[frame::HEADER_BYTES..].to_vec();
    let mut bytes = Vec::new();
    report.append_frame(&mut bytes);
    assert_eq!(wire::view_report(&head(&bytes)).unwrap(), report);
    let wish = TransferWish { group: 3, to: 4 };
    check("transfer wish", r"525201110c0000000000000000000000604bef598313f06f030000000400000000000000", |out| {
        _ = wish.append_frame(out);
    });
    bytes.clear();
    wish.append_frame(&mut bytes);
    assert_eq!(wire::view_transfer_wish(&head(&bytes)).unwrap(), wish);
    let groups = vec![ReportedGroup::default(); wire::REPORT_GROUPS_MAX + 1];
    bytes.clear();
    Report { groups, ..Report::default() }.append_frame(&mut bytes);
    assert!(wire::view_report(&head(&bytes)).is_err(), "a report is bounded");
    bytes.clear();
    Report { topology: "x".repeat((1 << 20) + 1), ..Report::default() }.append_frame(&mut bytes);
    assert!(wire::view_report(&head(&bytes)).is_err(), "and so is the topology in it");
    for (http, grpc) in [(262, 0), (0, 262)] {
        bytes.clear();
        let (http_address, grpc_address) = ("x".repeat(http), "x".repeat(grpc));
        Report { http_address, grpc_address, ..Report::default() }.append_frame(&mut bytes);
        assert!(wire::view_report(&head(&bytes)).is_err(), "and so are addresses");
    }
}

fn repair_answer() -> RepairAnswer {
    let witness = GroupWitness {
        term: 4,
        last_term: 5,
        last_index: 6,
        floor_term: 7,
        floor_index: 8,
        knows_voters: true,
        is_voter: false,
        names_asker: true,
        asker_votes_alone: false,
    };
    RepairAnswer {
        question: RepairQuestion { incarnation: 1, round: 2 },
        epoch: 3,
        members: vec![9],
        groups: vec![witness],
    }
}

#[test]
fn repairs() {
    let (answer, mut bytes) = (repair_answer(), Vec::new());
    check(
        "repair question",
        r"525201101000000000000000020000005a6d0422db3d818601000000000000000200000000000000",
        |out| _ = answer.question.append_frame(out),
    );
    check(
        "repair answer",
        r"
        525201105c0000000000000003000000b99ed347965804b6
        0900000000000000 # the members
        0400000000000000 0500000000000000 0600000000000000 0700000000000000 0800000000000000 01000100 # a group
        0100000000000000 0200000000000000 0300000000000000 b4ffffff01000000 b4ffffff01000000",
        |out| _ = answer.append_frame(out),
    );
    answer.question.append_frame(&mut bytes);
    assert_eq!(wire::view_repair_question(&bytes[frame::HEADER_BYTES..]).unwrap(), answer.question);
    bytes.clear();
    answer.append_frame(&mut bytes);
    assert_eq!(wire::view_repair_answer(&bytes[frame::HEADER_BYTES..]).unwrap(), answer);
    bytes.clear();
    RepairAnswer { members: vec![1; (1 << 16) + 1], ..answer }.append_frame(&mut bytes);
    assert!(wire::view_repair_answer(&bytes[frame::HEADER_BYTES..]).is_err(), "an answer is bounded");
}

#[test]
fn a_changed_or_cut_repair_answer_is_refused_or_stays_within_its_bytes() {
    let mut bytes = Vec::new();
    repair_answer().append_frame(&mut bytes);
    let head = &bytes[frame::HEADER_BYTES..];
    for (at, byte) in (0..head.len()).flat_map(|at| (0..=u8::MAX).map(move |byte| (at, byte))) {
        let mut changed = head.to_vec();
        changed[at] = byte;
        for bytes in [&changed[..], &changed[..=at], &changed[at..]] {
            assert!(
                wire::view_repair_answer(bytes)
                    .ok()
                    .is_none_or(|read| 8 * read.members.len() + 40 * read.groups.len() <= bytes.len())
            );
            assert_eq!(wire::view_repair_question(bytes).is_ok(), bytes.len() == 16);
        }
    }
}
