//! `ringraft shell`: runs commands interactively or from a pipe.
//!
//! Invariants: the whole shell uses one client and one session. Results go to standard output, everything else to
//! standard error. With a pipe, there are no prompts and no history.

mod line;
mod session;

use std::io::IsTerminal;
use std::path::PathBuf;

use anyhow::{Context, Result};
use clap::Args;
use ringraft_net::text::{self, Lines};
use rustyline::completion::Completer;
use rustyline::config::Configurer;
use rustyline::error::ReadlineError;
use rustyline::highlight::Highlighter;
use rustyline::hint::Hinter;
use rustyline::history::FileHistory;
use rustyline::validate::Validator;
use rustyline::{Editor, Helper};

use self::line::ShellCommand;
use self::session::ShellSession;
use crate::command::shared::client::ClusterArgs;
use crate::command::shared::outcome::{CommandOutcome, SUCCESS};

const EXAMPLES: &str = "\
Examples:
  ringraft shell --dir ./cluster
  ringraft shell --addr 10.0.0.1:7100,10.0.0.2:7100,10.0.0.3:7100
  printf 'set greeting hello\\nget greeting\\n' | ringraft shell --dir ./cluster

Commands: set, put, get, delete (or del), list, clean, add-server, remove-server, status, version, help, exit. Tab \
completes a command, and the arrow keys recall earlier lines. A line that begins with # is a comment.

The value of set is the rest of the line as it stands, without the blanks around it. A key, and a value that is one \
word in quotation marks, may be quoted as in a POSIX shell: set 'my key' ' two  blanks '. A terminal is shown control \
characters as escapes, such as \\n.

For a key that expires, use put: put session 'anna b' --ttl 30s.

Exit code: when commands come from a pipe, the code of the first one that failed, as `ringraft` has it for the \
command of that name. An interactive shell exits with 0.";

/// Opens a shell with commands such as set, get, delete, list and status.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Shell {
    #[command(flatten)]
    target: ClusterArgs,
    /// File that keeps the command history [default: .ringraft_history in the home directory].
    #[arg(long, value_name = "FILE", env = "RINGRAFT_HISTORY")]
    history: Option<PathBuf>,
}

/// The length of the command history.
const HISTORY_LINES: usize = 1_000;
/// The size limit of the history file, in bytes. The line editor has no limit of its own.
const HISTORY_BYTES_MAX: usize = 64 << 20;

pub(crate) fn run(arguments: &Shell) -> Result<CommandOutcome> {
    let session = ShellSession::connect(&arguments.target)?;
    if std::io::stdin().is_terminal() { typed(arguments, &session) } else { piped(&session) }
}

/// Runs all commands from a pipe. The first failure determines the exit code.
fn piped(session: &ShellSession<'_>) -> Result<CommandOutcome> {
    let mut outcome = SUCCESS;
    let in_line = |number: u64| format!("line {number} of standard input");
    let mut lines = Lines::open(std::io::stdin().lock(), None).with_context(|| in_line(1))?;
    while let Some(line) = lines.next_line(false).with_context(|| in_line(lines.number()))? {
        // A wrong encoding ends the script, unlike a mistake in one command: the lines behind it share that encoding.
        let number = lines.number();
        let line = text::utf8(&line).with_context(|| in_line(number))?;

        let done = match line::parse(line) {
            Ok(ShellCommand::Exit) => break,
            Ok(parsed) => session.run(parsed, |_| false),
            Err(problem) => session.mistake(&format!("line {number}: {problem}")),
        };
        if outcome == SUCCESS {
            outcome = done;
        }
    }
    Ok(outcome)
}

fn typed(arguments: &Shell, session: &ShellSession<'_>) -> Result<CommandOutcome> {
    let mut editor: Editor<CommandCompleter, FileHistory> = Editor::new().context("cannot use the terminal")?;
    editor.set_helper(Some(CommandCompleter));
    editor.set_max_history_size(HISTORY_LINES)?;
    let history = arguments.history.clone().or_else(|| Some(std::env::home_dir()?.join(".ringraft_history")));
    if let Some(path) = history.as_ref().filter(|path| path.exists()) {
        let cannot = || format!("cannot read the history {}: remove it, or give another --history", path.display());
        std::fs::File::open(path).and_then(|file| text::bytes(file, HISTORY_BYTES_MAX)).with_context(cannot)?;
        editor.load_history(path).with_context(cannot)?;
    }
    println!("{} `help` shows the commands.", session.greeting());
    loop {
        let line = match editor.readline("ringraft> ") {
            Ok(line) => line,
            Err(ReadlineError::Interrupted) => continue,
            Err(ReadlineError::Eof) => break,
            Err(error) => return Err(error).context("cannot read the terminal"),
        };
        editor.add_history_entry(line.as_str())?;
        match line::parse(&line) {
            Ok(ShellCommand::Exit) => break,
            Ok(parsed) => {
                let mut sure = |prompt: &str| {
                    let answer = editor.readline(&format!("{prompt} [yes/no] "));
                    answer.is_ok_and(|answer| answer.trim() == "yes")
                };
                session.run(parsed, &mut sure);
            }
            Err(problem) => {
                session.mistake(&problem);
            }
        }
    }
    if let Some(path) = &history {
        editor.save_history(path).with_context(|| format!("cannot write {}", path.display()))?;
    }
    Ok(SUCCESS)
}

/// Completes names of commands.
struct CommandCompleter;

impl Completer for CommandCompleter {
    type Candidate = String;

    fn complete(
        &self,
        line: &str,
        position: usize,
        _: &rustyline::Context<'_>,
    ) -> rustyline::Result<(usize, Vec<String>)> {
        let typed = &line[..position];
        let begins = typed.strip_prefix("help ").map_or(0, |_| "help ".len());
        let found = line::completions(&typed[begins..]);
        Ok((begins, found.into_iter().map(|name| format!("{name} ")).collect()))
    }
}

impl Hinter for CommandCompleter {
    type Hint = String;
}

impl Highlighter for CommandCompleter {}

impl Validator for CommandCompleter {}

impl Helper for CommandCompleter {}
