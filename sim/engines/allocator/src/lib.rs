//! The allocator of the binary.
//!
//! The compiler puts the allocator's entry points into the crate that declares it, and `sim/cli` is not optimized.
//! With musl on x86-64, this crate also links `memory.c`, which replaces the slow `memmove` and `memcmp` there.

use mimalloc::MiMalloc;

/// A run allocates several times per simulated message and keeps much of that memory until it ends. With
/// mimalloc, `leader-crash` uses 8% less CPU time than with glibc, mostly because it requests memory from the
/// OS in larger chunks.
#[global_allocator]
static ALLOCATOR: MiMalloc = MiMalloc;
