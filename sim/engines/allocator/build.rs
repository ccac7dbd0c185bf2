//! Compiles `src/memory.c` for the static binary on x86-64. Other targets keep the functions of their C library.

use std::env;

fn main() {
    println!("cargo::rerun-if-changed=src/memory.c");
    let is = |key: &str, value: &str| env::var_os(key).is_some_and(|found| found == value);
    if !(is("CARGO_CFG_TARGET_ENV", "musl") && is("CARGO_CFG_TARGET_ARCH", "x86_64")) {
        return;
    }

    cc::Build::new()
        .file("src/memory.c")
        .opt_level(2)
        // Otherwise the compiler may turn a function's loop into a call of that function.
        .flag("-ffreestanding")
        .flag_if_supported("-fno-tree-loop-distribute-patterns")
        // The linker then has these functions before it looks into musl.
        .link_lib_modifier("+whole-archive")
        .compile("memory");
}
