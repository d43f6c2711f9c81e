//! Renders samples as OpenMetrics text for Prometheus, using prometheus-client. It runs on the caller's thread.
//!
//! Invariant: every listed metric appears even before it has counted anything, but there are no series for groups and
//! followers that do not exist. Only a bounded number of groups have series of their own.

use std::fmt;

use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeLabelSet, MetricEncoder, NoLabelSet, text};
use prometheus_client::metrics::MetricType;
use prometheus_client::registry::{Registry, Unit};

use super::group_requests::RequestKind;
use super::histogram::Histogram;
use super::list::{METRICS, Metric, MetricKind, Values};
use super::record::ReplicaState;
use super::sample::{NodeSample, by_reason};
use crate::background::Task;

/// The `Content-Type` of the text.
pub const CONTENT_TYPE: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

/// All metrics of a node as text.
#[must_use]
pub fn render(node: NodeSample) -> String {
    let mut registry = Registry::default();
    registry.register_collector(Box::new(Exposition(node)));
    let mut out = String::with_capacity(64 << 10);
    match text::encode(&mut out, &registry) {
        Ok(()) => out,
        Err(error) => unreachable!("a String takes any text: {error}"),
    }
}

#[derive(Debug)]
struct Exposition(NodeSample);

impl Collector for Exposition {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> Result<(), fmt::Error> {
        METRICS.iter().try_for_each(|metric| encode(metric, &self.0, &mut encoder))
    }
}

fn encode(metric: &Metric, node: &NodeSample, encoder: &mut DescriptorEncoder<'_>) -> Result<(), fmt::Error> {
    let unit = match metric.unit() {
        "seconds" => Some(Unit::Seconds),
        "bytes" => Some(Unit::Bytes),
        _ => None,
    };
    let name = metric.name.trim_end_matches("_total"); // the encoder adds both suffixes
    let name = if unit.is_some() { name.trim_end_matches(metric.unit()).trim_end_matches('_') } else { name };
    let kind = match metric.kind() {
        MetricKind::Counter => MetricType::Counter,
        MetricKind::Gauge => MetricType::Gauge,
        MetricKind::Histogram => MetricType::Histogram,
    };
    let family = encoder.encode_descriptor(name, metric.help, unit.as_ref(), kind)?;
    Family { metric, encoder: family }.write(node)
}

/// The series of one metric.
struct Family<'a, 'e> {
    metric: &'a Metric,
    encoder: MetricEncoder<'e>,
}

impl Family<'_, '_> {
    fn write(mut self, node: &NodeSample) -> Result<(), fmt::Error> {
        match self.metric.values {
            Values::Node(number) => self.plain(number(node)),
            Values::NodeAndGroups(of_node, of_group) => {
                self.plain(of_node(node))?;
                node.groups().into_iter().try_for_each(|group| self.of_group(group.status.group, of_group(group)))
            }
            Values::Groups(number) => {
                node.groups().into_iter().try_for_each(|group| self.of_group(group.status.group, number(group)))
            }
            Values::Followers(number) => {
                let groups = node.groups().into_iter();
                let mut followers =
                    groups.flat_map(|group| group.followers.iter().map(move |one| (group.status.group, one)));
                followers.try_for_each(|(group, follower)| {
                    let labels = [("group", u64::from(group)), ("follower", follower.node)];
                    self.labelled(&labels, number(follower))
                })
            }
            Values::Shards(number) => {
                let mut shards = node.shards.iter();
                shards.try_for_each(|shard| self.labelled(&[("shard", shard.status.shard)], number(shard)))
            }
            Values::Reasons(tally) => {
                by_reason(tally(node)).try_for_each(|(reason, count)| self.labelled(&[("reason", reason)], count))
            }
            Values::GroupReasons => node.groups().into_iter().try_for_each(|group| {
                by_reason(&group.tally).try_for_each(|(reason, count)| {
                    self.labelled(&[("group", group.status.group.to_string()), ("reason", reason.to_owned())], count)
                })
            }),
            Values::GroupRequests => node.groups().into_iter().try_for_each(|group| {
                let counts = group.requests;
                RequestKind::ALL.into_iter().try_for_each(|(kind, name)| {
                    let labels = [("group", group.status.group.to_string()), ("kind", name.to_owned())];
                    self.labelled(&labels, counts[kind as usize])
                })
            }),
            Values::States => ReplicaState::ALL
                .into_iter()
                .try_for_each(|state| self.labelled(&[("state", state.name())], node.sums.states[state as usize])),
            Values::Tasks => Task::ALL.into_iter().try_for_each(|(task, name)| {
                self.labelled(&[("task", name)], node.sum(|shard| shard.background_us[task as usize]))
            }),
            Values::Info => {
                let id = node.shards.first().map_or(0, |shard| shard.status.node);
                let version = env!("CARGO_PKG_VERSION").to_owned();
                self.labelled(&[("node", id.to_string()), ("version", version)], 1)
            }
            Values::Histogram(histogram, low, high) => {
                buckets(self.metric, &mut self.encoder, histogram(node), low, high)
            }
            Values::Requests => node.requests.counts().try_for_each(|(labels, count)| self.labelled(&labels, *count)),
            Values::RequestLatencies(low, high) => node.requests.latencies().try_for_each(|(labels, histogram)| {
                buckets(self.metric, &mut self.encoder.encode_family(&labels)?, histogram, low, high)
            }),
        }
    }

    fn of_group(&mut self, group: u32, value: u64) -> Result<(), fmt::Error> {
        self.labelled(&[("group", group)], value)
    }

    fn labelled(&mut self, labels: &impl EncodeLabelSet, value: u64) -> Result<(), fmt::Error> {
        number(self.metric, &mut self.encoder.encode_family(labels)?, value)
    }

    fn plain(&mut self, value: u64) -> Result<(), fmt::Error> {
        number(self.metric, &mut self.encoder, value)
    }
}

/// Writes one number: microseconds as seconds, anything else as it is.
fn number(metric: &Metric, encoder: &mut MetricEncoder<'_>, value: u64) -> Result<(), fmt::Error> {
    let is_time = metric.unit() == "seconds";
    let (whole, seconds) = (i64::try_from(value).unwrap_or(i64::MAX), value as f64 / 1e6);
    match (metric.kind(), is_time) {
        (MetricKind::Counter, true) => encoder.encode_counter::<NoLabelSet, f64, f64>(&seconds, None),
        (MetricKind::Counter, false) => encoder.encode_counter::<NoLabelSet, u64, f64>(&value, None),
        (_, true) => encoder.encode_gauge(&seconds),
        (_, false) => encoder.encode_gauge(&whole),
    }
}

fn buckets(
    metric: &Metric,
    encoder: &mut MetricEncoder<'_>,
    histogram: &Histogram,
    low: u64,
    high: u64,
) -> Result<(), fmt::Error> {
    let (scale, buckets) = match metric.unit() {
        "seconds" => (1e6, histogram.latencies_between(low, high)),
        _ => (1.0, histogram.between(low, high)),
    };
    let shown = |bound: Option<u64>| bound.map_or(f64::INFINITY, |bound| bound as f64 / scale);
    let buckets: Vec<(f64, u64)> = buckets.into_iter().map(|(bound, count)| (shown(bound), count)).collect();
    let sum = histogram.sum() as f64 / scale;
    encoder.encode_histogram::<NoLabelSet>(sum, histogram.count(), &buckets, None)
}
