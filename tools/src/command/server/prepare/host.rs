//! A machine, as the command line of `cluster prepare` names it.

use std::net::IpAddr;

use ringraft_engine::config::ValidNodeConfig;
use ringraft_net::tls;
use ringraft_net::wire::is_zone;

use crate::command::shared::own_addresses;

/// The most cores that a machine can be said to have.
pub(super) const CORES_MAX: u16 = 1_024;

/// One machine of the list.
#[derive(Clone)]
pub(super) struct Host {
    /// A name in lower case, or an address without brackets.
    pub(super) name: String,
    pub(super) cores: u16,
    pub(super) zone: Option<String>,
}

impl Host {
    /// Reads the machines of the command line.
    pub(super) fn read_all(texts: &[String], cores: Option<u16>) -> Result<Vec<Self>, String> {
        // A URL may have a password, with commas in it, so no item of the list can be shown.
        if texts.iter().any(|text| text.contains("://")) {
            return Err(String::from("invalid machine: expected HOST or HOST=CORES, not a URL"));
        }

        let listed = texts.iter().filter(|text| !text.trim().is_empty());
        let hosts: Vec<Self> = listed.map(|text| Self::read(text, cores)).collect::<Result<_, _>>()?;
        if let Some(twice) = hosts.iter().find(|host| hosts.iter().filter(|other| other.name == host.name).count() > 1)
        {
            let remedy = twice
                .login_doubt()
                .unwrap_or_else(|| "`ringraft cluster start` runs several nodes on one machine".into());
            return Err(format!("{} is named twice, but a machine gets one node; {remedy}", twice.name));
        }
        if let Some(local) = hosts.iter().find(|host| host.is_loopback())
            && !hosts.iter().all(Host::is_loopback)
        {
            return Err(format!(
                "the other machines cannot reach {}: name that machine by its address in the network",
                local.name
            ));
        }
        if hosts.is_empty() { Err(String::from("no machine given")) } else { Ok(hosts) }
    }

    fn read(text: &str, cores: Option<u16>) -> Result<Self, String> {
        let (machine, zone) = text.split_once('@').map_or((text, None), |(machine, zone)| (machine, Some(zone.trim())));
        if zone.is_some_and(|zone| !is_zone(zone)) {
            let rule = "write HOST@ZONE or HOST=CORES@ZONE, with up to 63 letters, digits, and the signs - _ .";
            return Err(format!("invalid zone in {text:?}: {rule}"));
        }
        let (name, cores) = match machine.split_once('=') {
            Some((name, cores)) => (name, cores.trim().parse().ok().filter(|cores| (1..=CORES_MAX).contains(cores))),
            None => (machine, cores),
        };
        let name = name.trim().trim_start_matches('[').trim_end_matches([']', '.']).to_ascii_lowercase();
        let address = name.parse::<IpAddr>().ok();
        if !tls::is_host(&name) || address.is_some_and(|address| address.is_unspecified()) {
            return Err(format!("invalid machine {text:?}: expected HOST or HOST=CORES; give a port with --port"));
        }
        let cores = cores.ok_or_else(|| {
            format!(
                "{text:?}: expected a number of cores from 1 to 1024. Run `nproc` there, and give --cores or HOST=CORES"
            )
        })?;
        Ok(Self { name: address.map_or(name, |address| address.to_string()), cores, zone: zone.map(str::to_owned) })
    }

    /// A warning if `HOST@ZONE` looks like the `USER@HOST` of SSH.
    pub(super) fn login_doubt(&self) -> Option<String> {
        let (name, zone) = (&self.name, self.zone.as_ref()?);
        let is_user = ["root", "ubuntu", "debian", "admin", "ec2-user", "deploy"].contains(&name.as_str());
        let is_domain = zone.rsplit_once('.').is_some_and(|(_, top)| top.starts_with(char::is_alphabetic));
        let remedy = format!("If {name} is a user for SSH, delete this node's files, and give the playbook -u {name}");
        (is_user || zone.parse::<IpAddr>().is_ok() || is_domain && !name.contains(['.', ':']))
            .then(|| format!("{name}@{zone} means the machine {name} in the zone {zone}. {remedy}"))
    }

    pub(super) fn at(&self, port: u16) -> String {
        format!("{}:{port}", self.bracketed())
    }

    fn is_loopback(&self) -> bool {
        self.name == "localhost" || self.name.parse().is_ok_and(|address: IpAddr| address.is_loopback())
    }

    /// Checks that this machine has the cores and addresses in `config`. Settings after `--` go to every machine, so
    /// they must not name a core or an address that only some machines have.
    pub(super) fn check(&self, config: &ValidNodeConfig) -> Result<(), String> {
        if let Some(core) = config.cpus.0.iter().find(|core| **core >= self.cores) {
            return Err(format!("cpus names core {core}, but {} has the cores 0 to {}", self.name, self.cores - 1));
        }
        let everywhere = [&self.bracketed(), "0.0.0.0", "[::]", "127.0.0.1", "[::1]", "localhost"];
        let is_there =
            |address: &str| ringraft_net::address::split(address).is_some_and(|(host, _)| everywhere.contains(&host));
        match own_addresses::of(config).into_iter().find(|(_, address)| !is_there(address)) {
            Some((setting, address)) => Err(format!(
                "{setting} = {address} would go to every machine, also to {}: use 0.0.0.0, or edit each node.toml",
                self.name
            )),
            None => Ok(()),
        }
    }

    pub(super) fn bracketed(&self) -> String {
        if self.name.contains(':') { format!("[{}]", self.name) } else { self.name.clone() }
    }

    /// The address on which the node listens. A machine that is given by name listens on all addresses, because many
    /// machines resolve their own name to a loopback address.
    pub(super) fn listens_at(&self, port: u16) -> String {
        if is_address(&self.name) { self.at(port) } else { format!("0.0.0.0:{port}") }
    }
}

pub(super) fn is_address(host: &str) -> bool {
    host == "localhost" || host.parse::<IpAddr>().is_ok()
}
