//! Hides the users and passwords in a command line, before a report or a message repeats it.
//!
//! `bench turns` runs any program, so this knows the forms of `redis-benchmark`, `etcdctl`, `env` and `sh -c` too.

use ringraft_net::excerpt::shell_word;

use crate::flags::rival_address::{split_userinfo, urls};

const HIDDEN: &str = "***";
/// The flags whose value is an address, which may have a password even without a scheme.
const ADDRESS_FLAGS: [&str; 5] = ["--etcd", "--redis", "--valkey", "--endpoints", "--addr"];
/// How the names of the flags and variables with a credential end.
const SECRET_FLAG_ENDS: [&str; 3] = ["-user", "-password", "-pass"];
const SECRET_VARIABLE_ENDS: [&str; 3] = ["_USER", "_PASSWORD", "_AUTH"];

/// The words of a command, with `***` for each user and password.
#[must_use]
pub fn hidden_words(words: &[String]) -> Vec<String> {
    let mut shown = Vec::with_capacity(words.len());

    // `-a` is a password only for the tools of Redis and Valkey.
    let mut is_redis_tool = false;
    let mut previous = "";
    for word in words {
        let is_secret = is_secret_flag(previous) || (is_redis_tool && previous == "-a");
        shown.push(if is_secret { HIDDEN.to_owned() } else { hidden_word(word, previous) });

        is_redis_tool |= word.ends_with("-benchmark") || word.ends_with("-cli");
        previous = word;
    }
    shown
}

/// Like [`hidden_words`] for a command that a shell would split. One without credentials stays as it is written.
#[must_use]
pub fn hidden_line(line: &str) -> String {
    let words = shlex::split(line).unwrap_or_default();
    let shown = hidden_words(&words);
    if shown != words {
        return Vec::from_iter(shown.iter().map(|word| shell_word(word))).join(" ");
    }

    // A credential may still stand in a comment, or behind a quote that is not closed. Nobody knows where it ends then.
    let words: Vec<String> = line.replace(['\'', '"', '\\'], "").split_whitespace().map(String::from).collect();
    let shown = hidden_words(&words);
    match words.iter().zip(&shown).position(|(word, shown)| word != shown) {
        Some(first) => shown[..=first].join(" "),
        None => line.to_owned(),
    }
}

/// A message of another program, with `***` for the user and password of each URL. An earlier release repeats an
/// address that it does not understand.
#[must_use]
pub fn hidden_in_message(message: &str) -> String {
    let hidden = |word: &str| if word.contains("://") { hidden_address(word) } else { word.to_owned() };
    message.split_inclusive(char::is_whitespace).map(hidden).collect()
}

fn is_secret_flag(name: &str) -> bool {
    name.starts_with("--") && !name.contains('=') && SECRET_FLAG_ENDS.iter().any(|end| name.ends_with(end))
}

fn hidden_word(word: &str, previous: &str) -> String {
    if ADDRESS_FLAGS.contains(&previous) {
        return hidden_address(word);
    }

    if let Some((name, value)) = word.split_once('=').filter(|(name, _)| !name.contains([' ', ':'])) {
        if is_secret_flag(name) || SECRET_VARIABLE_ENDS.iter().any(|end| name.ends_with(end)) {
            return format!("{name}={HIDDEN}");
        }
        if ADDRESS_FLAGS.contains(&name) {
            return format!("{name}={}", hidden_address(value));
        }
    }

    // A word with blanks may be a whole command, as that of `sh -c`, which may begin by setting a variable to a URL.
    let sets_variable = |start: &str| start.contains('=') && !start.contains(' ') && !start.starts_with('-');
    match word.split_once("://") {
        Some((start, _)) if sets_variable(start) && word.contains(' ') => hidden_address(&hidden_line(word)),
        Some((scheme, _)) if !scheme.contains(' ') => hidden_address(word),
        _ if word.contains(' ') => hidden_line(word),
        _ => word.to_owned(),
    }
}

fn hidden_address(list: &str) -> String {
    let hidden = |url: &str| {
        let shown = match split_userinfo(url) {
            Some((scheme, _, rest)) => format!("{scheme}{HIDDEN}@{rest}"),
            None => url.to_owned(),
        };

        // Some clients of Redis take the password from the query.
        match shown.split_once("password=") {
            Some((before, _)) => format!("{before}password={HIDDEN}"),
            None => shown,
        }
    };
    Vec::from_iter(urls(list).into_iter().map(hidden)).join(",")
}

#[cfg(test)]
mod tests {
    use rand::seq::IndexedRandom as _;
    use rand::{Rng as _, SeedableRng as _};
    use rand_xoshiro::Xoshiro256PlusPlus;

    use super::*;

    #[test]
    fn only_credentials_are_hidden() {
        for (line, expected) in [
            ("bench --redis  redis://h:1/2 --fail-if 'p99 > 1ms' -a 1", None),
            ("bench --redis rediss://u:p@h:1 --keys 5", Some("bench --redis 'rediss://***@h:1' --keys 5")),
            ("bench --etcd http://u:p@a,http://u:p@b", Some("bench --etcd 'http://***@a,http://***@b'")),
            ("bench --etcd-user=u:p --redis-password p -n", Some("bench '--etcd-user=***' --redis-password '***' -n")),
            ("bench --redis-password 'p q", Some("bench --redis-password ***")),
            ("bench --endpoints u:p@h:1", Some("bench --endpoints '***@h:1'")),
            ("bench --redis-password #p", Some("bench --redis-password ***")),
        ] {
            assert_eq!(hidden_line(line), expected.unwrap_or(line));
        }
        assert_eq!(hidden_in_message("at redis://:p@h:1: no\nme@home"), "at redis://***@h:1: no\nme@home");
    }

    #[test]
    fn no_part_of_any_password_is_shown_in_any_form() {
        let forms = [
            "bench --redis-password #",
            "bench --valkey-password=#",
            "bench --etcd-user u:#",
            "bench --redis rediss://u:#@h:1/0",
            "bench --valkey=u:#@h:1",
            "bench --etcd https://u:#@a:1,https://u:#@b:1",
            "env REDISCLI_AUTH=# bench",
            "URL=https://h:1 ETCDCTL_USER=u:# bench",
            "/bin/redis-benchmark -a # -n 1",
            "valkey-cli -u valkey://#@h",
            "etcdctl --user u:#",
        ];
        let signs = ["", " ", "@", ":", "://", ",", "=", "/", "'", "\"", "\\", "#", "--", "\n", "ß"];

        let mut random = Xoshiro256PlusPlus::seed_from_u64(1);
        for _ in 0..2_000 {
            let mut password = String::new();
            for _ in 0..random.random_range(1..4) {
                password.extend([*signs.choose(&mut random).unwrap(), "XYZ"]);
            }
            let form = forms.choose(&mut random).unwrap();
            let words: Vec<String> = form.split(' ').map(|word| word.replace('#', &password)).collect();
            let line = shlex::try_join(words.iter().map(String::as_str)).unwrap();
            let line = line.replace("'URL=https://h:1'", "URL=https://h:1");
            let in_shell = shlex::try_join(["sh", "-c", &line]).unwrap();

            for shown in [hidden_words(&words).join(" "), hidden_line(&line), hidden_line(&in_shell)] {
                assert!(!shown.contains("XYZ"), "{line}: {shown}");
            }
        }
    }
}
