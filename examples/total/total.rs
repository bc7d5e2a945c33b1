//! A WebAssembly reducer without dependencies. Its state is a balance in cents: `paid` adds to it,
//! and `refunded` subtracts unless the balance would become negative.
//!
//! ```sh
//! rustc --edition 2024 --target wasm32-unknown-unknown --crate-type cdylib -C opt-level=z -C lto \
//!   -C strip=symbols -C link-args='--max-memory=67108864 -zstack-size=16384' total.rs
//! ```

#![no_std]

const REJECT: i64 = -1;
const PAGE_BYTES: usize = 65_536;

/// Nothing is ever freed, because each event gets a new instance.
#[unsafe(no_mangle)]
extern "C" fn alloc(length: usize) -> *mut u8 {
    (core::arch::wasm32::memory_grow(0, length.div_ceil(PAGE_BYTES)) * PAGE_BYTES) as *mut u8
}

#[unsafe(no_mangle)]
extern "C" fn init() -> i64 {
    output(0)
}

#[unsafe(no_mangle)]
unsafe extern "C" fn step(state: *const u8, n: usize, event: *const u8, m: usize) -> i64 {
    // SAFETY: the host passes ranges that `alloc` returned.
    let input = |at, length| Cbor(unsafe { core::slice::from_raw_parts(at, length) });
    apply(input(state, n), input(event, m)).map_or(REJECT, output)
}

fn apply(state: Cbor, event: Cbor) -> Option<u32> {
    let (balance, cents) = (state.number()?, event.get(b"data")?.get(b"cents")?.number()?);
    match event.get(b"type")?.text()? {
        b"paid" => balance.checked_add(cents),
        b"refunded" => balance.checked_sub(cents),
        _ => None,
    }
}

/// Encodes a number in its shortest form, and returns its address and length.
fn output(number: u32) -> i64 {
    let [a, b, c, d] = number.to_be_bytes();
    let bytes: &[u8] = match number {
        0..24 => &[d],
        24..0x100 => &[24, d],
        0x100..0x1_0000 => &[25, c, d],
        _ => &[26, a, b, c, d],
    };
    let at = alloc(bytes.len());
    // SAFETY: the range was just allocated.
    unsafe { at.copy_from(bytes.as_ptr(), bytes.len()) };
    (at as i64) << 32 | bytes.len() as i64
}

/// Enough of CBOR to find a field. A larger reducer would use `serde_ipld_dagcbor`.
#[derive(Clone, Copy)]
struct Cbor(&'static [u8]);

impl Cbor {
    /// The major type, its argument, and what follows.
    fn head(self) -> Option<(u8, u64, Self)> {
        let (first, rest) = self.0.split_first()?;
        let (start, length) = match first & 31 {
            small @ 0..24 => (u64::from(small), 0),
            sized => (0, 1 << (sized - 24)),
        };
        let (bytes, rest) = rest.split_at_checked(length)?;
        Some((first >> 5, bytes.iter().fold(start, |n, b| n << 8 | u64::from(*b)), Self(rest)))
    }

    fn skip(self) -> Option<Self> {
        match self.head()? {
            (2 | 3, length, rest) => rest.0.get(length as usize..).map(Self),
            (4, count, rest) => (0..count).try_fold(rest, |at, _| at.skip()),
            (5, count, rest) => (0..2 * count).try_fold(rest, |at, _| at.skip()),
            (_, _, rest) => Some(rest),
        }
    }

    fn get(self, key: &[u8]) -> Option<Self> {
        let (5, count, mut at) = self.head()? else { return None };
        for _ in 0..count {
            if at.text()? == key {
                return at.skip();
            }
            at = at.skip()?.skip()?;
        }
        None
    }

    fn number(self) -> Option<u32> {
        if let (0, number, _) = self.head()? { number.try_into().ok() } else { None }
    }

    fn text(self) -> Option<&'static [u8]> {
        if let (3, length, rest) = self.head()? { rest.0.get(..length as usize) } else { None }
    }
}

#[panic_handler]
fn panic(_: &core::panic::PanicInfo) -> ! {
    core::arch::wasm32::unreachable()
}
