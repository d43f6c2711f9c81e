//! Adds a line for a node to a YAML file that an operator may have edited.
//!
//! Invariant: the file changes only if it then means what it meant before, with that node beside the others.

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

/// The targets in a `prometheus.yml` that lists them itself, as that of 0.1.1 does.
pub(super) fn targets(scrape: &mut Value) -> Option<&mut Value> {
    let job = scrape.get_mut("scrape_configs")?.as_array_mut()?.iter_mut().find(|job| job["job_name"] == "ringraft")?;
    job.pointer_mut("/static_configs/0/targets")
}

pub(super) fn parse(text: &str) -> Option<Value> {
    serde_saphyr::from_str(text.trim_start_matches('\u{feff}')).ok()
}

/// Adds the line, or asks the operator to.
pub(super) fn insert(path: &Path, line: &str, nodes_of: NodesOf) {
    let write = || -> Result<()> {
        let path = fs::canonicalize(path)?;
        let text = with_line(&fs::read_to_string(&path)?, line.trim(), nodes_of)
            .context("found no position where the line can be inserted safely")?;
        let permissions = fs::metadata(&path)?.permissions();
        authority::write(&path, &text, true)?;
        Ok(fs::set_permissions(&path, permissions)?)
    };
    if let Err(error) = write() {
        eprintln!(
            "ringraft: warning: {} is unchanged ({error:#}). Add this beside the other nodes: {}",
            path.display(),
            line.trim()
        );
    }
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
    let depth = |line: &str| line.len() - line.trim_start().len();
    let mut tries = lines.iter().enumerate().filter(|(_, found)| found.contains(&sibling)).map(|(number, found)| {
        let behind = number + 1 + lines[number + 1..].iter().take_while(|next| depth(next) > depth(found)).count();
        let new = format!("{}{line}", &found[..depth(found)]);
        [&lines[..behind], &[&new], &lines[behind..], &[""]].concat().join(end)
    });
    tries.find(|text| parse(text).as_ref() == Some(&wanted))
}

#[cfg(test)]
mod tests {
    use super::*;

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
