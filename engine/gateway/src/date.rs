//! The value of the header `Date`. Each thread formats it once a second.

use std::cell::RefCell;
use std::time::{SystemTime, UNIX_EPOCH};

thread_local! {
    /// The second since 1970 that was formatted last, and its text.
    static LATEST: RefCell<(Option<u64>, String)> = const { RefCell::new((None, String::new())) };
}

/// Calls `take` with the present date, such as `Sun, 06 Nov 1994 08:49:37 GMT`.
pub(crate) fn with_text<T>(take: impl FnOnce(&[u8]) -> T) -> T {
    let now = SystemTime::now().max(UNIX_EPOCH);
    let second = now.duration_since(UNIX_EPOCH).ok().map(|since| since.as_secs());
    LATEST.with_borrow_mut(|(formatted_second, text)| {
        if *formatted_second != second {
            *formatted_second = second;
            *text = httpdate::fmt_http_date(now);
        }
        take(text.as_bytes())
    })
}
