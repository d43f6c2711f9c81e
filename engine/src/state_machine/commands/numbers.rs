//! Values that are numbers.
//!
//! Fractions use decimal arithmetic, so 0.1 and 0.2 make 0.3, and every replica gets the same digits.

use std::str::FromStr;

use ringraft_net::redis::reply;
use rust_decimal::Decimal;

use super::{Content, Failed, Keyspace, integer as reply_integer};

/// Parses an integer in the canonical form of Redis: no `+` sign, spaces or leading zeros.
pub(super) fn integer(text: &[u8]) -> Result<i64, Failed> {
    let number = std::str::from_utf8(text).ok().and_then(|text| text.parse::<i64>().ok());
    number
        .filter(|_| matches!(text, b"0" | [b'1'..=b'9', ..] | [b'-', b'1'..=b'9', ..]))
        .ok_or_else(Failed::not_integer)
}

/// Adds to a key's integer value; an absent key counts as 0. The expiry time is kept.
pub(super) fn add(keys: &mut Keyspace<'_>, key: &[u8], by: i64, out: &mut Vec<u8>) -> Result<(), Failed> {
    let current = keys.view().content(key)?;
    let number = current.map_or(Ok(0), |content| integer(content.value))?;
    let overflow = || Failed::new("ERR increment or decrement would overflow");
    let number = number.checked_add(by).ok_or_else(overflow)?;
    let expires_ms = current.and_then(|content| content.expires_ms);
    keys.set(key, Content { value: number.to_string().as_bytes(), expires_ms })?;
    reply_integer(number, out)
}

/// `DECRBY`
pub(super) fn subtract(keys: &mut Keyspace<'_>, key: &[u8], by: &[u8], out: &mut Vec<u8>) -> Result<(), Failed> {
    let by = integer(by)?.checked_neg().ok_or_else(|| Failed::new("ERR decrement would overflow"))?;
    add(keys, key, by, out)
}

/// `INCRBYFLOAT`
pub(super) fn add_decimal(keys: &mut Keyspace<'_>, key: &[u8], by: &[u8], out: &mut Vec<u8>) -> Result<(), Failed> {
    let current = keys.view().content(key)?;
    let number = current.map_or(Ok(Decimal::ZERO), |content| decimal(content.value))?;
    let sum = sum(number, decimal(by)?)?;
    let expires_ms = current.and_then(|content| content.expires_ms);
    keys.set(key, Content { value: sum.as_bytes(), expires_ms })?;
    reply::bulk(out, sum.as_bytes());
    Ok(())
}

/// The text of the sum of two numbers.
pub(super) fn sum(left: Decimal, right: Decimal) -> Result<String, Failed> {
    let overflow = || Failed::limit("ERR increment would produce a number of more than 28 digits");
    Ok(left.checked_add(right).ok_or_else(overflow)?.normalize().to_string())
}

pub(super) fn decimal(text: &[u8]) -> Result<Decimal, Failed> {
    let text = std::str::from_utf8(text).ok().filter(|text| !text.contains('_'));
    let number = text.and_then(|text| match text.contains(['e', 'E']) {
        true => Decimal::from_scientific(text).ok(),
        false => Decimal::from_str(text).ok(),
    });
    // Redis would accept a number that is valid but too long for a `Decimal`.
    let is_float = |text: &str| text.parse().is_ok_and(f64::is_finite);
    number
        .ok_or_else(|| Failed { is_limit: text.is_some_and(is_float), ..Failed::new("ERR value is not a valid float") })
}
