//! The CRC32C of frames.
//!
//! Most frames are short and unaligned. The crate `crc32c` processes up to 14 unaligned bytes at the ends one by one,
//! which takes longer than the rest of a short frame. So short inputs use the SSE 4.2 instructions directly.
//!
//! `unsafe`: an instruction of SSE 4.2 may only run on a processor that has it.

#[inline]
pub(crate) fn checksum(bytes: &[u8]) -> u32 {
    // From 768 bytes on, use the crate, which then computes three parts of the input in parallel.
    #[cfg(target_arch = "x86_64")]
    if bytes.len() < 768 && is_x86_feature_detected!("sse4.2") {
        // SAFETY: the processor has the feature.
        #[allow(unsafe_code)]
        return unsafe { of_short(bytes) };
    }
    crc32c::crc32c(bytes)
}

#[cfg(target_arch = "x86_64")]
#[target_feature(enable = "sse4.2")]
fn of_short(bytes: &[u8]) -> u32 {
    use std::arch::x86_64::{_mm_crc32_u8, _mm_crc32_u32, _mm_crc32_u64};

    let (words, rest) = bytes.as_chunks();
    let (half, rest) = rest.as_chunks();
    let crc = words.iter().fold(u32::MAX.into(), |crc, word| _mm_crc32_u64(crc, u64::from_le_bytes(*word)));
    let crc = half.iter().fold(crc as u32, |crc, half| _mm_crc32_u32(crc, u32::from_le_bytes(*half)));
    !rest.iter().fold(crc, |crc, byte| _mm_crc32_u8(crc, *byte))
}

#[cfg(test)]
mod tests {
    #[test]
    fn every_length_has_the_checksum_of_the_crate() {
        let bytes: Vec<u8> = (0..1_000_u32).map(|offset| (offset * offset / 7) as u8).collect();
        for part in (0..=bytes.len()).map(|start| &bytes[start..]) {
            assert_eq!(super::checksum(part), crc32c::crc32c(part));
        }
    }
}
