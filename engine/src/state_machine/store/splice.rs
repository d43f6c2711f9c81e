//! Replaces spans of a value, or of an index, and moves only what lies between them and must move.
//!
//! Invariant: the splices of one change are in order and do not overlap. Their spans refer to the state before all of them.

use std::ops::Range;

/// Content that replaces a span.
#[derive(Clone, Debug)]
pub(in super::super) struct Splice<T = u8> {
    pub(in super::super) span: Range<usize>,
    pub(in super::super) content: Vec<T>,
}

impl<T: Copy + Default> Splice<T> {
    /// By how much this splice moves what follows it.
    pub(super) fn shift(&self) -> isize {
        self.content.len().cast_signed() - self.span.len().cast_signed()
    }

    /// The length of a value of `length` after the splices.
    pub(in super::super) fn length_after(splices: &[Self], length: usize) -> usize {
        length.strict_add_signed(splices.iter().map(Self::shift).sum())
    }

    /// Appends the spliced `value` to `out`.
    pub(in super::super) fn copy(splices: &[Self], value: &[T], out: &mut Vec<T>) {
        let mut copied = 0;
        for Self { span, content } in splices {
            out.extend_from_slice(&value[copied..span.start]);
            out.extend_from_slice(content);
            copied = span.end;
        }
        out.extend_from_slice(&value[copied..]);
    }

    /// Splices the first `length` elements of `space`, which must be large enough for the result too.
    pub(super) fn apply_within(splices: &[Self], space: &mut [T], length: usize) {
        // For each splice: the unchanged run behind it, and where that run goes.
        let mut runs = Vec::with_capacity(splices.len());
        let mut shift = 0;
        for (number, splice) in splices.iter().enumerate() {
            shift += splice.shift();
            let end = splices.get(number + 1).map_or(length, |next| next.span.start);
            runs.push((splice.span.end..end, splice.span.end.strict_add_signed(shift)));
        }
        // In this order, no run overwrites one that has yet to move.
        let downwards = runs.iter().filter(|(run, to)| *to < run.start);
        let upwards = runs.iter().rev().filter(|(run, to)| *to > run.start);
        for (run, to) in downwards.chain(upwards) {
            space.copy_within(run.clone(), *to);
        }
        for (Self { content, .. }, (_, to)) in splices.iter().zip(runs) {
            space[to - content.len()..to].copy_from_slice(content);
        }
    }

    /// Splices a vector, and keeps its capacity near its length.
    pub(super) fn apply(splices: &[Self], value: &mut Vec<T>) {
        let before = value.len();
        let after = Self::length_after(splices, before);
        if after > value.capacity() {
            value.reserve_exact(after - before + after / 8);
        }
        value.resize(before.max(after), T::default());
        Self::apply_within(splices, value, before);
        value.truncate(after);
        if after < value.capacity() / 2 {
            value.shrink_to_fit();
        }
    }

    /// The splices that turn the spliced `value` back into `value`.
    pub(in super::super) fn inverse(splices: &[Self], value: &[T]) -> Vec<Self> {
        let mut shift = 0;
        let invert = |splice: &Self| {
            let start = splice.span.start.strict_add_signed(shift);
            shift += splice.shift();
            Self { span: start..start + splice.content.len(), content: value[splice.span.clone()].to_vec() }
        };
        splices.iter().map(invert).collect()
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn splicing_in_place_equals_copying_and_the_inverse_undoes_it(
            pieces in prop::collection::vec((0..6_usize, 0..9_usize, prop::collection::vec(200..=255_u8, 0..9)), 0..8),
            tail in 0..4_usize,
        ) {
            let mut splices = Vec::new();
            let mut end = 0;
            for (gap, removed, content) in pieces {
                end += gap + removed;
                splices.push(Splice { span: end - removed..end, content });
            }
            let before: Vec<u8> = (0..(end + tail) as u8).collect();
            let mut expected = Vec::new();
            Splice::copy(&splices, &before, &mut expected);
            let mut value = before.clone();
            Splice::apply(&splices, &mut value);
            prop_assert_eq!(&value, &expected);
            Splice::apply(&Splice::inverse(&splices, &before), &mut value);
            prop_assert_eq!(value, before);
        }
    }
}
