# The binary on a plain Debian. "Containers" in tools/docs/deploy.md says what io_uring needs of the container.
# The slim image has all that the build needs: Rust and a C compiler.
FROM rust:1.95.0-slim-bookworm AS build
# Without this tool the build goes on, but is not profile-guided.
RUN rustup component add llvm-tools || true
WORKDIR /ringraft
COPY . .
# Profiles need frame pointers, which .cargo/config.toml turns on (RUSTFLAGS would override it), and symbols: do not strip.
RUN tools/scripts/optimize.sh

FROM debian:12.11-slim
# A new volume gets the owner of /data.
RUN groupadd --gid 7100 ringraft && useradd --uid 7100 --gid 7100 --home-dir /data --shell /usr/sbin/nologin ringraft \
    && install -d -o ringraft -g ringraft -m 700 /data
COPY --from=build /ringraft/target/dist/ringraft /ringraft/tools/deploy/health.sh /usr/local/bin/
COPY --from=build /ringraft/LICENSE /ringraft/tools/deploy/notices/THIRD-PARTY.txt /usr/share/doc/ringraft/
USER 7100:7100
VOLUME /data
EXPOSE 7100 8080
HEALTHCHECK --interval=5s --timeout=4s --start-period=5m CMD ["bash", "/usr/local/bin/health.sh"]
ENTRYPOINT ["ringraft"]
CMD ["node"]
