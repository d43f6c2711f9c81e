//! The threads of the shards: executors of glommio, or plain threads with epoll where the machine refuses those.
//!
//! Invariant: all shards of a process use the same backend, and none runs before all are built.

use std::sync::{Arc, OnceLock, mpsc};
use std::time::Duration;
use std::{io, thread};

use futures_lite::future::block_on;
use rustix::process::Resource;
use tracing::error;

use super::machine::environment;
use super::{HostError, waiting};
use crate::config::{IoBackend, NodeConfig};

type Ended = Result<(), HostError>;

/// The running shards. Each function waits for the end of one.
pub(super) struct ShardThreads(Vec<Box<dyn FnOnce() -> Ended>>);

impl ShardThreads {
    /// Starts one thread per shard, which calls `run` with the shard's number. If the shards fall back to epoll, `run`
    /// also gets the cause and its remedy.
    pub(super) fn start<F: Future<Output = Ended> + 'static>(
        config: &NodeConfig,
        backend: IoBackend,
        run: impl FnOnce(u16, Option<String>) -> F + Clone + Send + 'static,
    ) -> Result<Self, HostError> {
        environment::check_cores(config)?;
        let cause = match backend {
            IoBackend::IoUring => return Self::spawn_all(config, None, &run),
            IoBackend::Epoll => String::from("the setting io_backend is epoll: set it to auto to allow io_uring"),
            IoBackend::Auto if let Some(cause) = environment::lack_of_direct_io(config) => cause,
            IoBackend::Auto => match Self::spawn_all(config, None, &run) {
                Ok(threads) => return Ok(threads),
                Err(error) => error.to_string(),
            },
        };
        Self::spawn_all(config, Some(&cause), &run)
    }

    fn spawn_all<F: Future<Output = Ended> + 'static>(
        config: &NodeConfig,
        fallback: Option<&str>,
        run: &(impl FnOnce(u16, Option<String>) -> F + Clone + Send + 'static),
    ) -> Result<Self, HostError> {
        if fallback.is_none() {
            environment::raise_limit(Resource::Memlock);
            let refused =
                |error| environment::not_built(0, config, &io::Error::new(io::ErrorKind::Unsupported, error).into());
            waiting::check_allowed().map_err(refused)?;
        }
        let all_are_built = Arc::new(OnceLock::new());
        let mut threads = Self(Vec::new());
        let built = (0..config.shards).try_for_each(|shard| {
            let (run, all_are_built, cause) = (run.clone(), Arc::clone(&all_are_built), fallback.map(str::to_owned));
            let cpu = config.cpus.0.get(usize::from(shard)).map(|cpu| usize::from(*cpu));
            // Like glommio, only a shard that has a core to itself spins.
            let spin = Duration::from_micros(cpu.map_or(0, |_| config.spin_before_park_us));
            // Wait for the other shards by blocking the thread, because no other thread may wake an executor.
            // The future is boxed because a build without optimisation would copy it until the stack is full.
            let main = async move || {
                if *all_are_built.wait() { waiting::run(spin, Box::pin(run(shard, cause))).await } else { Ok(()) }
            };
            if fallback.is_some() {
                threads.add_plain(shard, cpu, main)
            } else {
                threads.add_executor(shard, cpu, config, main)
            }
        });
        all_are_built.get_or_init(|| built.is_ok());
        built.map(|()| threads)
    }

    fn add_executor(
        &mut self,
        shard: u16,
        cpu: Option<usize>,
        config: &NodeConfig,
        main: impl AsyncFnOnce() -> Ended + Send + 'static,
    ) -> Result<(), HostError> {
        let (built, is_built) = mpsc::channel();
        let thread = environment::sized_builder(&format!("shard-{shard}"), cpu, config).spawn(move || async move {
            _ = built.send(waiting::prepare_ring());
            main().await
        });
        let not_built = |error| environment::not_built(shard, config, &error);
        let thread = thread.map_err(not_built)?;
        let Ok(prepared) = is_built.recv() else {
            return Err(not_built(thread.join().expect_err("glommio has dropped the task without running it")));
        };
        self.0.push(Box::new(move || {
            thread.join().map_err(|error| HostError::Executor { shard, reason: error.to_string() })?
        }));
        prepared.map_err(|error| not_built(error.into()))
    }

    fn add_plain(
        &mut self,
        shard: u16,
        cpu: Option<usize>,
        main: impl AsyncFnOnce() -> Ended + Send + 'static,
    ) -> Result<(), HostError> {
        let (built, is_built) = mpsc::channel();
        let thread = thread::Builder::new().name(format!("shard-{shard}")).spawn(move || {
            // The threads for files start first, so that they are not bound to the shard's core.
            _ = built.send(waiting::prepare_epoll().and_then(|()| cpu.map_or(Ok(()), environment::pin)));
            block_on(main())
        });
        let not_built =
            |error: io::Error| HostError::Setup { what: "the threads of a shard", reason: error.to_string() };
        let thread = thread.map_err(not_built)?;
        self.0.push(Box::new(|| thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))));
        is_built.recv().expect("the thread has started").map_err(not_built)
    }

    /// Waits for all shards, and returns the first error.
    pub(super) fn join(self) -> Ended {
        let mut result = Ok(());
        for join in self.0 {
            result = result.and(join().inspect_err(|error| error!(%error, "a shard stopped")));
        }
        result
    }
}
