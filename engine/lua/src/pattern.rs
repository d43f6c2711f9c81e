//! Lua 5.1 pattern matching (manual 5.4.1) with a deadline. Lua's own matcher can run practically forever.
//!
//! `offset` is an offset in the text, and `at` is an offset in the pattern. A capture is open until its `)`.

use super::limits::Deadline;

/// Maximum captures per pattern.
const CAPTURES_MAX: usize = 32;
/// Maximum recursion depth of the matcher.
const DEPTH_MAX: usize = 200;
/// Maximum pattern length, because each step may scan the whole pattern.
const PATTERN_BYTES_MAX: usize = 4 << 10;

/// The state of a capture.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Capture {
    Open(usize),
    Position(usize),
    Text(usize, usize),
}

/// A search for a pattern in a text.
pub(super) struct Search<'a> {
    pub(super) text: &'a [u8],
    pattern: &'a [u8],
    is_anchored: bool,
    pub(super) captures: Vec<Capture>,
    pub(super) deadline: Deadline,
    steps: usize,
    depth: usize,
}

type MatchResult<T> = mlua::Result<Option<T>>;

fn malformed<T>(what: &str) -> mlua::Result<T> {
    Err(mlua::Error::runtime(format!("malformed pattern ({what})")))
}

impl<'a> Search<'a> {
    pub(super) fn new(text: &'a [u8], pattern: &'a [u8], deadline: Deadline) -> Self {
        let (pattern, is_anchored) = pattern.strip_prefix(b"^").map_or((pattern, false), |rest| (rest, true));
        Self { text, pattern, is_anchored, captures: Vec::new(), deadline, steps: 0, depth: 0 }
    }

    /// A search in which `^` is not an anchor, as in `gmatch`.
    pub(super) fn unanchored(text: &'a [u8], pattern: &'a [u8], deadline: Deadline) -> Self {
        Self { pattern, is_anchored: false, ..Self::new(text, pattern, deadline) }
    }

    /// The start and end of the first match at or after `start`.
    pub(super) fn find(&mut self, start: usize) -> MatchResult<(usize, usize)> {
        for offset in start..=self.text.len() {
            if let Some(end) = self.matches_at(offset)? {
                return Ok(Some((offset, end)));
            }
            if self.is_anchored {
                break;
            }
        }
        Ok(None)
    }

    /// The end of a match that starts exactly at `offset`.
    pub(super) fn matches_at(&mut self, offset: usize) -> MatchResult<usize> {
        if self.pattern.len() > PATTERN_BYTES_MAX {
            return Err(mlua::Error::runtime("pattern too long"));
        }
        self.captures.clear();
        self.depth = 0;
        self.matches(offset, 0)
    }

    pub(super) fn is_anchored(&self) -> bool {
        self.is_anchored
    }

    fn step(&mut self) -> mlua::Result<()> {
        self.steps += 1;
        self.deadline.check_at(self.steps)
    }

    fn matches(&mut self, offset: usize, at: usize) -> MatchResult<usize> {
        if self.depth == DEPTH_MAX {
            return Err(mlua::Error::runtime("pattern too complex"));
        }
        self.depth += 1;
        let found = self.matches_from(offset, at);
        self.depth -= 1;
        found
    }

    fn matches_from(&mut self, mut offset: usize, mut at: usize) -> MatchResult<usize> {
        loop {
            self.step()?;
            let Some(&first) = self.pattern.get(at) else { return Ok(Some(offset)) };
            let second = self.pattern.get(at + 1).copied();
            match (first, second) {
                (b'(', Some(b')')) => return self.capture(offset, at + 2, Capture::Position(offset)),
                (b'(', _) => return self.capture(offset, at + 1, Capture::Open(offset)),
                (b')', _) => return self.close(offset, at + 1),
                (b'$', None) => return Ok((offset == self.text.len()).then_some(offset)),
                (b'%', Some(b'b')) => {
                    let Some(end) = self.balance(offset, at + 2)? else { return Ok(None) };
                    (offset, at) = (end, at + 4);
                    continue;
                }
                (b'%', Some(b'f')) => {
                    let at_set = at + 2;
                    if self.pattern.get(at_set) != Some(&b'[') {
                        return malformed("missing '[' after '%f'");
                    }
                    let end = self.class_end(at_set)?;
                    let near =
                        |offset: Option<usize>| offset.and_then(|offset| self.text.get(offset)).copied().unwrap_or(0);
                    let (before, behind) = (near(offset.checked_sub(1)), near(Some(offset)));
                    if self.is_in_set(before, at_set, end - 1) || !self.is_in_set(behind, at_set, end - 1) {
                        return Ok(None);
                    }
                    at = end;
                    continue;
                }
                (b'%', Some(digit @ b'0'..=b'9')) => {
                    let Some(end) = self.repeats(offset, digit)? else { return Ok(None) };
                    (offset, at) = (end, at + 2);
                    continue;
                }
                _ => {}
            }
            let end = self.class_end(at)?;
            let is_match = self.is_single(offset, at, end);
            match self.pattern.get(end) {
                Some(b'?') => {
                    if is_match && let Some(found) = self.matches(offset + 1, end + 1)? {
                        return Ok(Some(found));
                    }
                    at = end + 1;
                }
                Some(b'*') => return self.most(offset, at, end),
                Some(b'+') if is_match => return self.most(offset + 1, at, end),
                Some(b'-') => return self.least(offset, at, end),
                Some(b'+') => return Ok(None),
                _ if is_match => (offset, at) = (offset + 1, end),
                _ => return Ok(None),
            }
        }
    }

    /// Greedy repetition: matches as many as possible, then backtracks.
    fn most(&mut self, offset: usize, at: usize, end: usize) -> MatchResult<usize> {
        let mut count = 0;
        while self.is_single(offset + count, at, end) {
            self.step()?;
            count += 1;
        }
        loop {
            if let Some(found) = self.matches(offset + count, end + 1)? {
                return Ok(Some(found));
            }
            match count.checked_sub(1) {
                Some(fewer) => count = fewer,
                None => return Ok(None),
            }
        }
    }

    /// Lazy repetition: matches as few as possible.
    fn least(&mut self, mut offset: usize, at: usize, end: usize) -> MatchResult<usize> {
        loop {
            if let Some(found) = self.matches(offset, end + 1)? {
                return Ok(Some(found));
            }
            if !self.is_single(offset, at, end) {
                return Ok(None);
            }
            offset += 1;
        }
    }

    fn capture(&mut self, offset: usize, at: usize, capture: Capture) -> MatchResult<usize> {
        if self.captures.len() == CAPTURES_MAX {
            return Err(mlua::Error::runtime("too many captures"));
        }
        self.captures.push(capture);
        let count = self.captures.len();
        let found = self.matches(offset, at)?;
        if found.is_none() {
            self.captures.truncate(count - 1);
        }
        Ok(found)
    }

    fn close(&mut self, offset: usize, at: usize) -> MatchResult<usize> {
        let open = self.captures.iter().rposition(|capture| matches!(capture, Capture::Open(_)));
        let Some(number) = open else { return Err(mlua::Error::runtime("invalid pattern capture")) };
        let Capture::Open(start) = self.captures[number] else { return Ok(None) };
        self.captures[number] = Capture::Text(start, offset);
        let found = self.matches(offset, at)?;
        if found.is_none() {
            self.captures[number] = Capture::Open(start);
        }
        Ok(found)
    }

    /// `%bxy`
    fn balance(&mut self, offset: usize, at: usize) -> MatchResult<usize> {
        let (Some(&open), Some(&close)) = (self.pattern.get(at), self.pattern.get(at + 1)) else {
            return malformed("missing arguments to '%b'");
        };
        if self.text.get(offset) != Some(&open) {
            return Ok(None);
        }
        let mut depth = 1;
        for end in offset + 1..self.text.len() {
            self.step()?;
            let byte = self.text[end];
            if byte == close {
                depth -= 1;
                if depth == 0 {
                    return Ok(Some(end + 1));
                }
            } else if byte == open {
                depth += 1;
            }
        }
        Ok(None)
    }

    /// `%1`
    fn repeats(&self, offset: usize, digit: u8) -> MatchResult<usize> {
        let number = usize::from(digit).wrapping_sub(usize::from(b'1'));
        let Some(Capture::Text(start, end)) = self.captures.get(number) else {
            return Err(mlua::Error::runtime(format!("invalid capture index %{}", digit as char)));
        };
        let captured = &self.text[*start..*end];
        Ok(self.text[offset..].starts_with(captured).then_some(offset + captured.len()))
    }

    /// The end of the character class that starts at `at`: `a`, `%a`, `.` or `[...]`.
    fn class_end(&self, at: usize) -> mlua::Result<usize> {
        match self.pattern[at] {
            b'%' if at + 1 == self.pattern.len() => malformed("ends with '%'"),
            b'%' => Ok(at + 2),
            b'[' => {
                let mut end = at + 1 + usize::from(self.pattern.get(at + 1) == Some(&b'^'));
                // A `]` right at the beginning is a member.
                loop {
                    let Some(byte) = self.pattern.get(end) else { return malformed("missing ']'") };
                    end += 1 + usize::from(*byte == b'%');
                    if self.pattern.get(end) == Some(&b']') {
                        return Ok(end + 1);
                    }
                }
            }
            _ => Ok(at + 1),
        }
    }

    fn is_single(&self, offset: usize, at: usize, end: usize) -> bool {
        let Some(&byte) = self.text.get(offset) else { return false };
        match self.pattern[at] {
            b'.' => true,
            b'%' => is_of_class(byte, self.pattern[at + 1]),
            b'[' => self.is_in_set(byte, at, end - 1),
            other => other == byte,
        }
    }

    /// Whether the set from `at` (its `[`) to `last` (its `]`) has a byte.
    fn is_in_set(&self, byte: u8, at: usize, last: usize) -> bool {
        let is_negated = self.pattern.get(at + 1) == Some(&b'^');
        let mut at = at + 1 + usize::from(is_negated);
        while at < last {
            let (first, rest) = (self.pattern[at], &self.pattern[at + 1..last]);
            let (is_member, taken) = match (first, rest) {
                (b'%', [class, ..]) => (is_of_class(byte, *class), 2),
                (_, [b'-', high, ..]) => ((first..=*high).contains(&byte), 3),
                _ => (first == byte, 1),
            };
            if is_member {
                return !is_negated;
            }
            at += taken;
        }
        is_negated
    }
}

fn is_of_class(byte: u8, class: u8) -> bool {
    let is_member = match class.to_ascii_lowercase() {
        b'a' => byte.is_ascii_alphabetic(),
        b'c' => byte.is_ascii_control(),
        b'd' => byte.is_ascii_digit(),
        b'l' => byte.is_ascii_lowercase(),
        b'p' => byte.is_ascii_punctuation(),
        b's' => byte.is_ascii_whitespace() || byte == 0x0b,
        b'u' => byte.is_ascii_uppercase(),
        b'w' => byte.is_ascii_alphanumeric(),
        b'x' => byte.is_ascii_hexdigit(),
        b'z' => byte == 0,
        _ => return class == byte,
    };
    is_member != class.is_ascii_uppercase()
}
