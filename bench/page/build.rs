//! Takes plotly.js out of the crate `plotly`, so that the binary has neither that crate nor its 2 MB of MathJax.

use std::path::Path;
use std::{env, fs};

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    let scripts = plotly::Plot::offline_js_sources();
    let library = scripts.split_inclusive("</script>").find(|script| script.contains("* plotly.js v"));
    let path = Path::new(&env::var_os("OUT_DIR").expect("cargo sets it")).join("plotly.html");
    fs::write(path, library.expect("the crate has plotly.js")).expect("OUT_DIR is writable");
}
