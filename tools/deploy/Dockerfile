# The binary on a plain Debian; see docker-compose.yml for what io_uring needs of the container.
# The slim image has all that the build needs: Rust and a C compiler.
FROM rust:1-slim-bookworm AS build
WORKDIR /ringraft
COPY . .
# Profiles need frame pointers, which .cargo/config.toml turns on (RUSTFLAGS would override it), and symbols: do not strip.
RUN cargo build --release --locked

FROM debian:bookworm-slim
COPY --from=build /ringraft/target/release/ringraft /usr/local/bin/ringraft
VOLUME /data
EXPOSE 7100 8080
ENTRYPOINT ["ringraft"]
CMD ["node"]
