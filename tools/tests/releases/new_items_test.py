"""Shows that new_items.py finds each kind of break in the JSON of this toolchain: new_items_test.py RUSTDOC"""

import subprocess
import sys
import tempfile

from new_items import breaks, exported

# The release, the tree, and what is reported.
CASES = [
    ("pub fn a() {}", "fn a() {}", "a is gone"),
    ("pub fn b() {}", "#[doc(hidden)] pub fn b() {}", "b is gone"),
    ("pub fn c() {}", "mod m { pub fn renamed() {} } pub use m::renamed as c;", None),
    ("pub struct D; impl D { pub fn f() {} }", "pub struct D;", "D::f is gone"),
    ("pub enum E { A }", "pub enum E { A, B }", "E is frozen, but has gained B"),
    ("#[non_exhaustive] pub enum F { A }", "#[non_exhaustive] pub enum F { A, B }", None),
    ("pub enum G { A { x: u8 } }", "pub enum G { A { x: u8, y: u8 } }", "G::A is frozen, but has gained y"),
    ("pub struct H { pub x: u8 }", "pub struct H { pub x: u8, pub y: u8 }", "H is frozen, but has gained y"),
    ("pub struct I { pub x: u8 }", "pub struct I { pub x: u8, y: u8 }", "I is no longer exhaustive"),
    ("pub struct J(pub u8);", "#[non_exhaustive] pub struct J(pub u8);", "J is no longer exhaustive"),
    ("pub struct K { x: u8 }", "pub struct K { x: u8, pub y: u8 }", None),
    ("#[derive(Clone)] pub struct L;", "pub struct L;", "L no longer implements Clone"),
    ("pub struct M(u8);", "pub struct M(std::sync::MutexGuard<'static, u8>);", "M no longer implements Send"),
    ("pub trait N {}", "pub trait N { fn f(); fn g() {} }", "N is frozen, but has gained f"),
]


def describe(source):
    flags = "-Z unstable-options --output-format json --document-private-items --document-hidden-items --edition 2024"
    with tempfile.TemporaryDirectory() as directory:
        subprocess.run([sys.argv[1], "-", "--crate-name=x", "-o", directory, *flags.split()], input=source, text=True, check=True)
        return exported(directory)


before, after, expected = zip(*CASES, strict=True)
found = set(breaks(describe("\n".join(before)), describe("\n".join(after))))
difference = found ^ {f"x::{problem}" for problem in expected if problem}
assert not difference, f"missed, or wrongly reported: {difference}"
