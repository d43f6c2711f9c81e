//! Parses a source file, and keeps what the rules ask about: its words, strings, paths and its serialized fields.
//!
//! Invariant: comments and literals are neither words nor paths, so they cannot trigger a rule.
//! Macros are not expanded, but the words and paths in their arguments count.

use std::collections::BTreeSet;

use proc_macro2::{TokenStream, TokenTree};
use syn::visit::{self, Visit};
use syn::{Attribute, Item, UseTree};

/// One file of the repository. Unless it is Rust, it has only a path and a text.
#[derive(Default)]
pub(crate) struct SourceFile {
    /// The path from the root of the repository, with `/`.
    pub(crate) path: String,
    pub(crate) text: String,
    /// All identifiers and keywords.
    pub(crate) words: BTreeSet<String>,
    /// The string literals, as they are written. Doc comments are none.
    pub(crate) strings: Vec<String>,
    pub(crate) paths: BTreeSet<ItemPath>,
    /// `Struct.field` for each struct that derives `Serialize`, outside of tests.
    pub(crate) serialized: Vec<String>,
}

/// A path such as `a::b::C`.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ItemPath {
    pub(crate) segments: Vec<String>,
    /// The local name, if the path stands in a `use`.
    pub(crate) used_as: Option<String>,
    /// It stands in an item with `#[cfg(test)]`.
    pub(crate) is_in_test: bool,
}

impl ItemPath {
    /// Whether `part`, such as `b` or `b::C`, is a part of this path.
    pub(crate) fn contains(&self, part: &str) -> bool {
        self.segments.windows(part.split("::").count()).any(|window| window.iter().eq(part.split("::")))
    }

    /// The segment in front of the first one that is `name`.
    pub(crate) fn owner_of(&self, name: &str) -> Option<&str> {
        self.segments.windows(2).find(|pair| pair[1] == name).map(|pair| pair[0].as_str())
    }
}

impl SourceFile {
    pub(crate) fn new(path: &str, text: &str) -> Self {
        let mut file = Self { path: path.to_owned(), text: text.to_owned(), ..Self::default() };
        if file.is_rust() {
            let tokens: TokenStream = text.parse().unwrap_or_else(|error| panic!("{path}: {error}"));
            file.words = paths_in(tokens.clone()).into_iter().flatten().collect();
            file.strings = strings_in(tokens.clone());
            let syntax = syn::parse2(tokens).unwrap_or_else(|error| panic!("{path}: {error}"));
            Collector { file: &mut file, is_in_test: false }.visit_file(&syntax);
        }
        file
    }

    pub(crate) fn is_rust(&self) -> bool {
        self.path.ends_with(".rs")
    }

    pub(crate) fn is_named(&self, name: &str) -> bool {
        self.path.rsplit('/').next() == Some(name)
    }

    pub(crate) fn is_under(&self, dirs: &[&str]) -> bool {
        dirs.iter().any(|dir| self.path.starts_with(dir))
    }

    /// Whether the path of the file says that it holds only tests.
    pub(crate) fn is_test(&self) -> bool {
        self.path.contains("/tests/") || self.path.ends_with("tests.rs")
    }

    /// The paths outside of tests.
    pub(crate) fn product_paths(&self) -> impl Iterator<Item = &ItemPath> {
        self.paths.iter().filter(|path| !path.is_in_test && !self.is_test())
    }
}

/// Every `a::b` and every single word among the tokens.
fn paths_in(tokens: TokenStream) -> Vec<Vec<String>> {
    let (mut paths, mut colons) = (Vec::<Vec<String>>::new(), None);
    for token in tokens {
        // `colons` counts those since the last word, while nothing else has come.
        colons = match token {
            TokenTree::Ident(word) => {
                match paths.last_mut() {
                    Some(path) if colons == Some(2) => path.push(word.to_string()),
                    _ => paths.push(vec![word.to_string()]),
                }
                Some(0)
            }
            TokenTree::Punct(mark) if mark.as_char() == ':' => colons.map(|count| count + 1),
            TokenTree::Group(group) => {
                paths.extend(paths_in(group.stream()));
                None
            }
            _ => None,
        };
    }
    paths
}

/// The string literals among the tokens, without those of doc comments.
fn strings_in(tokens: TokenStream) -> Vec<String> {
    let is_doc =
        |tokens: TokenStream| matches!(tokens.into_iter().next(), Some(TokenTree::Ident(word)) if word == "doc");
    let mut strings = Vec::new();
    for token in tokens {
        match token {
            TokenTree::Literal(literal) if literal.to_string().contains('"') => strings.push(literal.to_string()),
            TokenTree::Group(group) if !is_doc(group.stream()) => strings.extend(strings_in(group.stream())),
            _ => {}
        }
    }
    strings
}

/// The paths in the parentheses of the attributes called `name`.
fn arguments(attributes: &[Attribute], name: &str) -> Vec<Vec<String>> {
    let lists = attributes.iter().filter_map(|attribute| attribute.meta.require_list().ok());
    lists.filter(|list| list.path.is_ident(name)).flat_map(|list| paths_in(list.tokens.clone())).collect()
}

struct Collector<'a> {
    file: &'a mut SourceFile,
    is_in_test: bool,
}

impl Collector<'_> {
    fn add(&mut self, segments: Vec<String>, used_as: Option<String>) {
        self.file.paths.insert(ItemPath { segments, used_as, is_in_test: self.is_in_test });
    }

    /// Adds `a::{b, c as d}` as `a::b` with the name `b`, and `a::c` with the name `d`.
    fn add_use(&mut self, tree: &UseTree, before: &[String]) {
        let with = |name: &syn::Ident| [before, &Vec::from_iter((name != "self").then(|| name.to_string()))].concat();
        match tree {
            UseTree::Path(path) => self.add_use(&path.tree, &[before, &[path.ident.to_string()]].concat()),
            UseTree::Group(group) => group.items.iter().for_each(|tree| self.add_use(tree, before)),
            UseTree::Name(name) => self.add(with(&name.ident), with(&name.ident).pop()),
            UseTree::Rename(name) => self.add(with(&name.ident), Some(name.rename.to_string())),
            UseTree::Glob(_) => self.add(before.to_vec(), Some(String::from("*"))),
        }
    }
}

impl Visit<'_> for Collector<'_> {
    fn visit_item(&mut self, item: &Item) {
        let attributes = match item {
            Item::Fn(syn::ItemFn { attrs, .. })
            | Item::Impl(syn::ItemImpl { attrs, .. })
            | Item::Mod(syn::ItemMod { attrs, .. })
            | Item::Use(syn::ItemUse { attrs, .. }) => &attrs[..],
            _ => &[],
        };
        let outside = self.is_in_test;
        self.is_in_test |= arguments(attributes, "cfg") == [["test"]];
        visit::visit_item(self, item);
        self.is_in_test = outside;
    }

    fn visit_item_struct(&mut self, item: &syn::ItemStruct) {
        if !self.is_in_test && arguments(&item.attrs, "derive").concat().iter().any(|name| name == "Serialize") {
            let names = item.fields.iter().filter_map(|field| field.ident.as_ref());
            self.file.serialized.extend(names.map(|field| format!("{}.{field}", item.ident)));
        }
        visit::visit_item_struct(self, item);
    }

    fn visit_item_use(&mut self, item: &syn::ItemUse) {
        self.add_use(&item.tree, &[]);
    }

    fn visit_path(&mut self, path: &syn::Path) {
        self.add(path.segments.iter().map(|segment| segment.ident.to_string()).collect(), None);
        visit::visit_path(self, path);
    }

    fn visit_token_stream(&mut self, tokens: &TokenStream) {
        paths_in(tokens.clone()).into_iter().for_each(|path| self.add(path, None));
    }

    /// `pub(in a::b)` imports nothing.
    fn visit_visibility(&mut self, _: &syn::Visibility) {}
}
