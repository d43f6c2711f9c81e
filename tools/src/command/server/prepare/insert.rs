//! Adds a node to a YAML file that an operator may have edited, or turns one into a comment.
//!
//! Invariant: the file changes only if it then means what it meant before, but for that node.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result};
use ringraft_tools::authority;
use serde_json::Value;

/// Finds the table or list of the nodes in a document.
pub(super) type NodesOf = fn(&mut Value) -> Option<&mut Value>;

pub(super) fn hosts(inventory: &mut Value) -> Option<&mut Value> {
    inventory.pointer_mut("/ringraft/hosts")
}

/// Old format: the targets in a `prometheus.yml` that lists them itself, as that of 0.1.1 does.
pub(super) fn targets(scrape: &mut Value) -> Option<&mut Value> {
    let job = scrape.get_mut("scrape_configs")?.as_array_mut()?.iter_mut().find(|job| job["job_name"] == "ringraft")?;
    job.pointer_mut("/static_configs/0/targets")
}

pub(super) fn parse(text: &str) -> Option<Value> {
    serde_saphyr::from_str(text.trim_start_matches('\u{feff}')).ok()
}

/// Adds the line, or asks the operator to.
pub(super) fn insert(path: &Path, line: &str, nodes_of: NodesOf) {
    if let Err(error) = rewrite(path, |text| with_line(text, line.trim(), nodes_of)) {
        eprintln!(
            "ringraft: warning: {} is unchanged ({error:#}). Add this beside the other nodes: {}",
            path.display(),
            line.trim()
        );
    }
}

/// Turns the host `name` of an inventory into a comment, or asks the operator to. The text stays, because a replacement
/// can be cancelled.
pub(super) fn comment_out(path: &Path, name: &str) {
    if let Err(error) = rewrite(path, |text| without_host(text, name)) {
        eprintln!("ringraft: warning: {} still has {name} ({error:#}). Delete it there", path.display());
    }
}

/// Replaces the text of a file, and keeps its permissions and any link to it.
fn rewrite(path: &Path, change: impl Fn(&str) -> Option<String>) -> Result<()> {
    let path = fs::canonicalize(path)?;
    let text = change(&fs::read_to_string(&path)?).context("found no way to change it safely")?;
    let permissions = fs::metadata(&path)?.permissions();
    authority::write(&path, &text, true)?;
    Ok(fs::set_permissions(&path, permissions)?)
}

fn depth(line: &str) -> usize {
    line.len() - line.trim_start().len()
}

/// The number of the first line behind the entry that begins in line `first`.
fn end_of_entry(lines: &[&str], first: usize) -> usize {
    let is_inside = |line: &&&str| depth(line) > depth(lines[first]);
    first + 1 + lines[first + 1..].iter().take_while(is_inside).count()
}

/// Returns `text` with the host `name` as a comment. Tries each line that mentions the name, and keeps the first result
/// that parses as the old document without that host.
fn without_host(text: &str, name: &str) -> Option<String> {
    let mut wanted = parse(text)?;
    hosts(&mut wanted)?.as_object_mut()?.remove(name)?;

    let lines: Vec<&str> = text.split_inclusive('\n').collect();
    for first in (0..lines.len()).filter(|number| lines[*number].contains(name)) {
        let behind = end_of_entry(&lines, first);
        let comment: String = lines[first..behind].iter().flat_map(|line| ["#", line]).collect();
        let changed = lines[..first].concat() + &comment + &lines[behind..].concat();
        if parse(&changed).as_ref() == Some(&wanted) {
            return Some(changed);
        }
    }
    None
}

/// Returns `text` with `line` inserted after the last node. Tries each line that mentions that node, and keeps the
/// first result that parses as the old document plus the new node.
fn with_line(text: &str, line: &str, nodes_of: NodesOf) -> Option<String> {
    let mut wanted = parse(text)?;
    let sibling = match (nodes_of(&mut wanted)?, parse(line)?) {
        (Value::Array(nodes), Value::Array(new)) if nodes.contains(new.first()?) => return Some(text.to_owned()),
        (Value::Array(nodes), Value::Array(new)) => {
            let last = nodes.last()?.as_str()?.to_owned();
            nodes.extend(new);
            last
        }
        (Value::Object(nodes), Value::Object(new)) => {
            let last = nodes.keys().max_by_key(|name| (name.len(), *name))?.clone();
            nodes.extend(new);
            last
        }
        _ => return None,
    };
    let (lines, end): (Vec<&str>, _) = (text.lines().collect(), if text.contains("\r\n") { "\r\n" } else { "\n" });
    let mut tries = lines.iter().enumerate().filter(|(_, found)| found.contains(&sibling)).map(|(number, found)| {
        let behind = end_of_entry(&lines, number);
        let new = format!("{}{line}", &found[..depth(found)]);
        [&lines[..behind], &[&new], &lines[behind..], &[""]].concat().join(end)
    });
    tries.find(|text| parse(text).as_ref() == Some(&wanted))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_becomes_a_comment_and_nothing_else_changes() {
        let (before, after) = ("# node-1 is old\nringraft:\n  hosts:\n    node-10: {}\n", "    node-2: { a: 2 }\n");
        for (entry, comment) in [
            ("    node-1: { a: 1 }\n", "#    node-1: { a: 1 }\n"),
            ("    node-1:\n      a: 1\n", "#    node-1:\n#      a: 1\n"),
        ] {
            for end in ["\n", "\r\n"] {
                let text = |middle: &str| format!("{before}{middle}{after}").replace('\n', end);
                assert_eq!(without_host(&text(entry), "node-1"), Some(text(comment)));
            }
        }
        for text in ["ringraft: { hosts: { node-1: {}, node-2: {} } }", "all: {}", "ringraft: [", ""] {
            assert_eq!(without_host(text, "node-1"), None, "{text}");
        }
    }

    #[test]
    fn a_node_goes_beside_the_others_or_nowhere() {
        let (host, target) = ("node-2: { a: !unsafe \"x\" }", "- \"b:1\"");
        for (before, line, nodes_of, indent, after) in [
            (
                "ringraft:\n  hosts:\n    node-1: { a: 1 }\n",
                host,
                hosts as NodesOf,
                4,
                "all:\n  vars:\n    node-1: 1\n",
            ),
            ("\u{feff}# node-1\nringraft:\n hosts:\n  node-1:\n    a: 1\n", host, hosts, 2, " vars: { b: 2 }\n"),
            (
                "scrape_configs:\n- job_name: ringraft\n  static_configs:\n  - targets:\n    - a:1\n",
                target,
                targets,
                4,
                "- job_name: x\n",
            ),
        ] {
            for end in ["\n", "\r\n"] {
                let wanted = format!("{before}{:indent$}{line}\n{after}", "").replace('\n', end);
                assert_eq!(
                    with_line(format!("{before}{after}").replace('\n', end).trim_end(), line, nodes_of),
                    Some(wanted)
                );
            }
        }
        for text in ["ringraft: { hosts: { node-1: {} } }", "all: {}", "ringraft: [", ""] {
            assert_eq!(with_line(text, host, hosts), None, "{text}");
        }
    }
}
