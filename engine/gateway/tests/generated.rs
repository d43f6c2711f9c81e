//! The files in `proto/generated` must be what the `.proto` files give.
//!
//! They are in the repository because the generator would add 40 packages to every first build.
//! After a change of a `.proto` file, this test rewrites them and fails once.

use std::fs;
use std::path::Path;

use prost::Message as _;

const SOURCES: [&str; 2] = ["kv/v1/kv.proto", "admin/v1/admin.proto"];

#[test]
fn the_generated_files_match_the_proto_files() {
    let (proto, fresh) = (Path::new(env!("CARGO_MANIFEST_DIR")).join("proto"), tempfile::tempdir().unwrap());
    let descriptors = protox::compile(SOURCES, [&proto]).unwrap();
    fs::write(fresh.path().join("descriptors.bin"), descriptors.encode_to_vec()).unwrap();
    let services = tonic_prost_build::configure().build_transport(false).out_dir(fresh.path());
    services.codec_path("crate::grpc::codec::MessageCodec").compile_fds(descriptors).unwrap();

    let mut rewritten = Vec::new();
    for file in fs::read_dir(fresh.path()).unwrap().map(Result::unwrap) {
        let (kept, bytes) = (proto.join("generated").join(file.file_name()), fs::read(file.path()).unwrap());
        if fs::read(&kept).ok().as_ref() != Some(&bytes) {
            fs::write(&kept, bytes).unwrap();
            rewritten.push(kept);
        }
    }
    assert!(rewritten.is_empty(), "these files were out of date and are rewritten now; commit them: {rewritten:?}");
}
