//! The Protobuf codec for gRPC, with buffers sized for typical messages.
//!
//! tonic begins each message, read or written, with a buffer of 8 KiB, and most messages need less than 200 bytes. Buffers
//! still grow as needed.

use std::marker::PhantomData;

use prost::Message;
use tonic::codec::{BufferSettings, Codec};
use tonic_prost::{ProstDecoder, ProstEncoder};

/// Initial buffer size.
const BUFFER_BYTES: usize = 512;
/// A message stream is flushed when this many bytes are buffered; tonic's default.
const YIELD_BYTES: usize = 32 << 10;

/// The codec of the generated services; `tests/generated.rs` names it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct MessageCodec<T, U>(PhantomData<(T, U)>);

impl<T, U> Default for MessageCodec<T, U> {
    fn default() -> Self {
        Self(PhantomData)
    }
}

impl<T: Message + 'static, U: Message + Default + 'static> Codec for MessageCodec<T, U> {
    type Encode = T;
    type Decode = U;
    type Encoder = ProstEncoder<T>;
    type Decoder = ProstDecoder<U>;

    fn encoder(&mut self) -> Self::Encoder {
        ProstEncoder::new(BufferSettings::new(BUFFER_BYTES, YIELD_BYTES))
    }

    fn decoder(&mut self) -> Self::Decoder {
        ProstDecoder::new(BufferSettings::new(BUFFER_BYTES, YIELD_BYTES))
    }
}
