//! Workload files of YCSB and go-ycsb: Java properties, with the names and defaults of its `CoreWorkload` and `Client`.
//!
//! Invariant: each property of a file has an effect, is named as ignored, or is refused.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::ops::RangeInclusive;
use std::path::Path;
use std::str::FromStr;
use std::time::Duration;

use java_properties::PropertiesIter;
use ringraft_load::workload::{Blend, KEYS_MAX, KeyChoice, LoadKind};
use ringraft_net::excerpt::{VALUE_CHARS_MAX, excerpt};
use ringraft_net::text;

use super::BenchArgs;

const FILE_BYTES_MAX: usize = 64 << 10;
const VALUE_BYTES_MAX: u32 = 1 << 20;
const SCAN_KEYS_MAX: u32 = ringraft_net::limits::RANGE_KEYS_MAX as u32;
/// The longest `--duration`.
const SECONDS_MAX: u64 = 86_400;
const EXPANSIONS_MAX: usize = 16;
const PROPORTIONS: [(&str, LoadKind, f64); 5] = [
    ("readproportion", LoadKind::Get, 0.95),
    ("updateproportion", LoadKind::Put, 0.05),
    ("insertproportion", LoadKind::Insert, 0.0),
    ("scanproportion", LoadKind::Scan, 0.0),
    ("readmodifywriteproportion", LoadKind::ReadModifyWrite, 0.0),
];

/// Empties the lines that are comments. Unlike Java, the library reads escapes in them, such as the `\u` of a Windows path.
fn without_comments(text: &str) -> String {
    let mut is_continued = false;
    let kept = |line: &str| {
        let line = if !is_continued && line.trim_start().starts_with(['#', '!']) { "" } else { line };
        is_continued = (line.len() - line.trim_end_matches('\\').len()) % 2 == 1;
        format!("{line}\n")
    };
    text.lines().flat_map(|line| line.split('\r')).map(kept).collect()
}

/// Replaces `${name}` by that property, or else by that environment variable, as go-ycsb does.
fn expanded(value: &str, properties: &BTreeMap<String, String>) -> String {
    let once = |value: &String| {
        let (before, rest) = value.split_once("${")?;
        let (name, after) = rest.split_once('}')?;
        let part = properties.get(name).cloned().or_else(|| std::env::var(name).ok())?;
        (part.len() <= VALUE_CHARS_MAX).then(|| format!("{before}{part}{after}"))
    };
    std::iter::successors(Some(value.to_owned()), once).take(EXPANSIONS_MAX).last().unwrap_or_default()
}

/// The properties of a file that have had no effect yet.
pub(crate) struct WorkloadFile(BTreeMap<String, String>);

impl WorkloadFile {
    pub(crate) fn read(path: &Path) -> Result<Self, String> {
        Self::parse(&text::read(path, FILE_BYTES_MAX).map_err(|error| error.to_string())?)
    }

    fn parse(text: &str) -> Result<Self, String> {
        let (mut properties, text) = (BTreeMap::new(), without_comments(text));
        let mut lines = PropertiesIter::new_with_encoding(text.as_bytes(), encoding_rs::UTF_8);
        let read = lines.read_into(|name, value| _ = properties.insert(name, value.trim().to_owned()));
        read.map_err(|error| excerpt(error, VALUE_CHARS_MAX))?;
        Ok(Self(properties.iter().map(|(name, value)| (name.clone(), expanded(value, &properties))).collect()))
    }

    /// Whether the file says how many clients there are. Ask before [`apply`](Self::apply), which takes that property.
    pub(crate) fn has_clients(&self) -> bool {
        self.0.contains_key("threadcount")
    }

    /// Sets the flags that the file has values for, except those that the user has `given`. Returns its operations.
    pub(crate) fn apply(&mut self, args: &mut BenchArgs, given: &dyn Fn(&str) -> bool) -> Result<Blend, String> {
        let names = ["workload", "recordcount"].into_iter().chain(PROPORTIONS.map(|proportion| proportion.0));
        if !names.clone().any(|name| self.0.contains_key(name)) {
            return Err(format!(
                "not a YCSB workload: expected one of the properties {}",
                names.collect::<Vec<_>>().join(", ")
            ));
        }
        if let Some(class) =
            self.0.remove("workload").filter(|class| !class.ends_with("CoreWorkload") && class != "core")
        {
            return Err(format!(
                "workload is {}, and only CoreWorkload (in go-ycsb: core) is known",
                excerpt(class, VALUE_CHARS_MAX)
            ));
        }
        // Zero stands for a count from the command line.
        if !given("keys") && self.0.get("recordcount").is_none_or(|count| count != "0") {
            args.keys = self.number("recordcount", 1..=KEYS_MAX)?.unwrap_or(args.keys);
        }
        if !given("value_size") {
            let fields = self.number("fieldcount", 1..=VALUE_BYTES_MAX)?.unwrap_or(10);
            args.value_size = fields * self.number("fieldlength", 0..=VALUE_BYTES_MAX / fields)?.unwrap_or(100);
            if args.value_size > VALUE_BYTES_MAX {
                return Err(format!("fieldcount times fieldlength must be at most {VALUE_BYTES_MAX} bytes"));
            }
        }
        self.take_if("fieldlengthdistribution", "constant");
        // A record is one value.
        self.take_if("readallfields", "true");
        self.take_if("writeallfields", "true");
        self.take_if("insertorder", "ordered");
        if !given("operations") && !given("duration") {
            self.set_length(args)?;
        }
        if !given("rate") {
            self.set_pace(args, given)?;
        }
        self.blend()
    }

    /// Sets the length of the run from the file, in which zero means no limit.
    fn set_length(&mut self, args: &mut BenchArgs) -> Result<(), String> {
        if let Some(operations @ 1..) = self.number("operationcount", 0..=u64::MAX)? {
            args.operations = operations;
            args.duration = Duration::from_secs(SECONDS_MAX);
        }
        if let Some(seconds @ 1..) = self.number("maxexecutiontime", 0..=SECONDS_MAX)? {
            args.duration = Duration::from_secs(seconds);
        }
        Ok(())
    }

    /// Sets the pacing: a file with a `target` rate gives an open loop, and one with only a thread count a closed loop.
    fn set_pace(&mut self, args: &mut BenchArgs, given: &dyn Fn(&str) -> bool) -> Result<(), String> {
        if !args.closed
            && let Some(rate @ 1..) = self.number("target", 0..=10_000_000)?
        {
            args.rate = rate;
        } else if !given("clients")
            && let Some(clients) = self.number("threadcount", 1..=100_000)?
        {
            args.closed = true;
            args.clients = clients;
        }
        Ok(())
    }

    fn blend(&mut self) -> Result<Blend, String> {
        let mut weights = Vec::new();
        for (name, kind, default) in PROPORTIONS {
            weights.push((kind, self.number(name, 0.0..=1e9)?.unwrap_or(default)));
        }
        if weights.iter().all(|weight| weight.1 == 0.0) {
            return Err("all proportions are 0, so there is nothing to do".to_owned());
        }
        let keys = match self.0.remove("requestdistribution").as_deref() {
            None | Some("uniform") => KeyChoice::Uniform,
            Some("zipfian") => KeyChoice::Ycsb,
            Some("latest") => KeyChoice::Latest,
            Some("sequential") => KeyChoice::Sequential,
            Some("hotspot") => KeyChoice::Hotspot {
                keys: self.number("hotspotdatafraction", 0.0..=1.0)?.unwrap_or(0.2),
                operations: self.number("hotspotopnfraction", 0.0..=1.0)?.unwrap_or(0.8),
            },
            Some("exponential") => {
                let percent: f64 = self.number("exponential.percentile", 0.001..=99.999_999)?.unwrap_or(95.0);
                let newest = self.number("exponential.frac", 1e-9..=1e3)?.unwrap_or(0.857_142_857_1);
                KeyChoice::Exponential { decay: -(1.0 - percent / 100.0).ln() / newest }
            }
            Some(other) => {
                let other = excerpt(other, VALUE_CHARS_MAX);
                return Err(format!(
                    "requestdistribution is `{other}`: use uniform, zipfian, latest, exponential, hotspot or sequential"
                ));
            }
        };
        let mut blend = Blend::new(&weights, keys);
        if blend.share(LoadKind::Scan) == 0.0 {
            self.0.retain(|name, _| !["minscanlength", "maxscanlength"].contains(&name.as_str()));
        }
        let least = self.number("minscanlength", 1..=SCAN_KEYS_MAX)?.unwrap_or(1);
        blend.scan_keys = least..=self.number("maxscanlength", least..=SCAN_KEYS_MAX)?.unwrap_or(least.max(1_000));
        self.take_if("scanlengthdistribution", "uniform");
        Ok(blend)
    }

    /// The properties without an effect. Their values are left out: those for a database may be passwords.
    pub(crate) fn ignored(&self) -> Vec<String> {
        let named = |name: &String| {
            let name = excerpt(name, VALUE_CHARS_MAX);
            let mut known =
                PROPORTIONS.iter().map(|it| it.0).chain(["recordcount", "operationcount", "requestdistribution"]);
            let meant =
                known.find(|known| *known != name && strsim::damerau_levenshtein(&name.to_lowercase(), known) <= 2);
            meant.map_or(name.clone(), |meant| format!("{name} (did you mean {meant}?)"))
        };
        self.0.keys().map(named).collect()
    }

    /// Takes a property if it asks for what the generator does anyway.
    fn take_if(&mut self, name: &str, usual: &str) {
        self.0.retain(|known, value| known != name || !value.eq_ignore_ascii_case(usual));
    }

    fn number<T: FromStr + PartialOrd + Display>(
        &mut self,
        name: &str,
        range: RangeInclusive<T>,
    ) -> Result<Option<T>, String> {
        let Some(text) = self.0.remove(name) else { return Ok(None) };
        // Java reads `0.5d` and `0.5f`.
        let number = text
            .strip_suffix(['d', 'D', 'f', 'F'])
            .filter(|number| number.contains('.'))
            .unwrap_or(&text)
            .parse()
            .ok()
            .filter(|number| range.contains(number));
        number.map(Some).ok_or_else(|| {
            let text = excerpt(&text, VALUE_CHARS_MAX);
            format!("{name} is `{text}`, and must be a number from {} to {}", range.start(), range.end())
        })
    }
}

#[cfg(test)]
mod tests {
    use rand::rngs::SmallRng;
    use rand::seq::IndexedRandom;
    use rand::{Rng, SeedableRng};
    use ringraft_load::workload::Mix;

    use super::*;

    fn applied(text: &str, given: &[&str]) -> Result<(BenchArgs, Blend, Vec<String>), String> {
        let (mut file, mut args) = (WorkloadFile::parse(text)?, BenchArgs::defaults());
        let blend = file.apply(&mut args, &|flag| given.contains(&flag))?;
        Ok((args, blend, file.ignored()))
    }

    #[test]
    fn a_file_gives_the_load_and_the_rest_is_named() {
        let text = "# short ranges\nrecordcount=1000\noperationcount = 500 \nworkload: site.ycsb.workloads.CoreWorkload\n\
                    readallfields=true\nreadproportion=0\nupdateproportion 0\nscanproportion=0.\\\n  95\n\
                    insertproportion=0.05\nrequestdistribution=zipfian\nmaxscanlength=100\n\
                    scanlengthdistribution=zipfian\n! more\ndb.passwd=secret\nthreadcount=4\n";
        let (args, blend, ignored) = applied(text, &[]).unwrap();
        assert_eq!(
            (args.keys, args.operations, args.value_size, args.closed, args.clients),
            (1_000, 500, 1_000, true, 4)
        );
        assert_eq!(blend.description(), "5% insert, 95% scan of 1 to 100 keys, zipfian keys");
        assert_eq!(blend.keys, Mix::E.blend().unwrap().keys);
        assert_eq!(ignored, ["db.passwd", "scanlengthdistribution"]);
        let (args, _, ignored) = applied(text, &["keys", "duration", "rate"]).unwrap();
        assert_eq!((args.keys, args.operations, args.closed), (100_000, u64::MAX, false));
        assert_eq!(ignored, ["db.passwd", "operationcount", "recordcount", "scanlengthdistribution", "threadcount"]);
    }

    #[test]
    fn what_the_tools_of_ycsb_accept_reads_like_a_clean_file() {
        for text in [
            "workload=core\nrecordcount=20\nreadproportion=0.15",
            "# D:\\bench\\updates\\\r\nrecordcount=20\r ! \\u\rreadproportion=0.15",
            "note=a\\\n#b\\\nworkload=other\nrecordcount=20\nreadproportion=.15d",
            "n=2\nm=${n}\nrecordcount=${m}0\nreadproportion=15e-2\nmaxscanlength=100000",
        ] {
            let (args, blend, _) = applied(text, &[]).unwrap();
            assert_eq!((args.keys, &*blend.description()), (20, "75% get, 25% put, uniform keys"), "{text}");
        }
        let (_, blend, ignored) = applied("recordcount=0\nrequestdistribution=exponential", &[]).unwrap();
        assert!(matches!(blend.keys, KeyChoice::Exponential { decay: 3.49..3.5 }) && ignored == ["recordcount"]);
    }

    #[test]
    fn mistakes_are_named() {
        assert_eq!(
            applied("recordcount=1\nreadProporton=1", &[]).unwrap().2,
            ["readProporton (did you mean readproportion?)"]
        );
        for (text, said) in [
            ("", "not a YCSB workload"),
            ("recordcount=1e6", "recordcount is `1e6`"),
            ("readproportion=NaN", "readproportion is `NaN`"),
            ("readproportion=0\nupdateproportion=0", "all proportions are 0"),
            ("workload=site.ycsb.workloads.TimeSeriesWorkload", "only CoreWorkload"),
            ("recordcount=1\nrequestdistribution=normal", "use uniform"),
            ("recordcount=1\nfieldcount=20000", "at most 1048576"),
            ("scanproportion=1\nminscanlength=9\nmaxscanlength=8", "from 9 to 4096"),
        ] {
            let error = applied(text, &[]).unwrap_err();
            assert!(error.contains(said), "{text}: {error}");
        }
    }

    #[test]
    fn any_text_is_refused_or_gives_a_load() {
        let names =
            ["recordcount", "readproportion", "updateproportion", "fieldcount", "fieldlength", "target", "é", "#"];
        let values = [
            "0",
            "1",
            "0.5",
            "-1",
            "4294967295",
            "1048576",
            "inf",
            "1e-320",
            "",
            "\\",
            "\\u12",
            "\\ud800",
            "${target}${target}",
            "\0",
        ];
        let mut random = SmallRng::seed_from_u64(1);
        let mut accepted = 0;
        for _ in 0..1_000 {
            let lines = random.random_range(1..4);
            let mut line =
                |_| format!("{}={}\n", names.choose(&mut random).unwrap(), values.choose(&mut random).unwrap());
            if let Ok((args, blend, _)) = applied(&(0..lines).map(&mut line).collect::<String>(), &[]) {
                let sum: f64 = LoadKind::ALL.map(|kind| blend.share(kind)).iter().sum();
                assert!(args.validate().is_ok() && args.value_size <= VALUE_BYTES_MAX && (sum - 1.0).abs() < 1e-9);
                accepted += 1;
            }
        }
        assert!(accepted > 20, "{accepted}");
    }
}
