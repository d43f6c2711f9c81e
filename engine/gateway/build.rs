//! Build script: generates Rust from the `.proto` files, without `protoc`.
//!
//! Invariant: the output depends only on these files.

use std::error::Error;
use std::path::PathBuf;
use std::{env, fs};

use prost::Message as _;

const FILES: [&str; 2] = ["kv/v1/kv.proto", "admin/v1/admin.proto"];

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo::rerun-if-changed=proto");
    let descriptors = protox::compile(FILES, ["proto"])?;
    let out = PathBuf::from(env::var("OUT_DIR")?);
    // The reflection service serves these descriptors.
    fs::write(out.join("descriptors.bin"), descriptors.encode_to_vec())?;
    let services = tonic_prost_build::configure().build_transport(false);
    services.codec_path("crate::grpc::codec::MessageCodec").compile_fds(descriptors)?;
    Ok(())
}
