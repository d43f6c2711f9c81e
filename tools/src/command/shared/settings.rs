//! Shortens the help of the commands that take all settings of a node, so that only `ringraft node --help` describes them.

use clap::Arg;
use ringraft_engine::config::SETTINGS;

/// Hides the flag of a setting unless `ringraft node -h` shows it, and then keeps only its short description. A hidden
/// flag still works, and shells still complete it. Flags that are not settings stay as they are.
pub(crate) fn in_brief(flag: Arg) -> Arg {
    if SETTINGS.iter().all(|setting| setting.key != flag.get_id().as_str()) {
        flag
    } else if flag.is_hide_short_help_set() {
        flag.hide(true)
    } else {
        flag.long_help(None).help_heading("Main settings")
    }
}
