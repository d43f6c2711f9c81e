//! Draws a figure of `ringraft bench turns` over the number in which its commands differ, such as their shards.

use std::str::FromStr;

use ringraft_bench::page::{Across, Chart, Line};
use ringraft_load::figures::median;

/// The value of `--over`: what the commands differ in, and the number of each command.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Axis {
    name: String,
    pub(super) numbers: Vec<u32>,
}

impl FromStr for Axis {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        const EXPECTED: &str = "expected a name and rising whole numbers, such as shards=1,2,4";

        let (name, list) = text.split_once('=').ok_or(EXPECTED)?;
        let numbers: Vec<u32> = list.split(',').map(str::parse).collect::<Result<_, _>>().map_err(|_| EXPECTED)?;
        if name.is_empty() || !numbers.is_sorted_by(|earlier, later| earlier < later) {
            return Err(EXPECTED);
        }
        Ok(Self { name: name.to_owned(), numbers })
    }
}

/// The name of a figure's picture. A key of JSON may have any character, but the picture must stay in its directory.
pub(super) fn file_name(figure: &str) -> String {
    format!("{}.svg", figure.replace('/', "."))
}

/// The median, the highest and the lowest round of a figure. `values` has the rounds of each command.
pub(super) fn chart(axis: &Axis, figure: &str, values: &[Vec<f64>]) -> Chart {
    // The usual figures of `ringraft bench` get the words and the units of its other plots.
    let (label, divisor) = match figure.strip_prefix("latency_us.") {
        Some(percentile) if percentile != "samples" => (format!("latency {percentile}, ms"), 1_000.0),
        _ if figure == "achieved_ops_s" => ("operations per second".to_owned(), 1.0),
        _ => (figure.to_owned(), 1.0),
    };

    let line = |name: &str, dash: usize, pick: fn(&[f64]) -> Option<f64>| {
        let point = |(number, rounds): (&u32, &Vec<f64>)| Some((f64::from(*number), pick(rounds)? / divisor));
        let points = axis.numbers.iter().zip(values).filter_map(point).collect();
        Line { dash, ..Line::new(name, Line::colour_of("ringraft"), points) }
    };
    let lines = vec![
        line("median", 0, |rounds| median(rounds.to_vec())),
        line("highest round", 1, |rounds| rounds.iter().copied().reduce(f64::max)),
        line("lowest round", 2, |rounds| rounds.iter().copied().reduce(f64::min)),
    ];

    let empty = Chart::new(&format!("{label}, by {}", axis.name), Across::Count, &label);
    Chart { x: axis.name.clone(), logarithmic: false, lines, ..empty }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_axis_is_a_name_and_rising_numbers() {
        assert_eq!("shards=1,2,28".parse(), Ok(Axis { name: "shards".to_owned(), numbers: vec![1, 2, 28] }));
        for text in ["", "shards", "=1,2", "shards=", "shards=1,,2", "shards=2,1", "shards=1,1", "shards=0.5"] {
            assert!(text.parse::<Axis>().is_err(), "{text}");
        }
    }

    #[test]
    fn each_command_stands_at_its_number() {
        let values = [vec![3_000.0, 1_000.0, 2_000.0], vec![5_000.0, 9_000.0, 4_000.0]];
        let chart = chart(&"shards=1,8".parse().unwrap(), "latency_us.p99", &values);

        let points: Vec<&[(f64, f64)]> = chart.lines.iter().map(|line| line.points.as_slice()).collect();
        assert_eq!(points, [[(1.0, 2.0), (8.0, 5.0)], [(1.0, 3.0), (8.0, 9.0)], [(1.0, 1.0), (8.0, 4.0)]]);
        assert_eq!((chart.x.as_str(), chart.y.as_str()), ("shards", "latency p99, ms"));
    }
}
