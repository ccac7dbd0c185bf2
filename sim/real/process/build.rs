//! Compiles the libraries that are preloaded into applications and into real brokers. They are empty on other platforms.

use std::env;
use std::error::Error;
use std::fs;
use std::path::PathBuf;
use std::process::Command;

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo::rerun-if-changed=preload");
    let out = PathBuf::from(env::var_os("OUT_DIR").ok_or("OUT_DIR is not set")?);
    let is = |key: &str, value: &str| env::var_os(key).is_some_and(|found| found == value);

    let mut clock =
        vec!["preload/clock.c", "preload/libc.c", "preload/calls.c", "preload/audit.c", "preload/lookup.c"];
    if is("CARGO_CFG_TARGET_OS", "linux") && is("CARGO_CFG_TARGET_ARCH", "x86_64") {
        clock.extend(["preload/go/notice.c", "preload/go/program.c"]);
        // Go expects its vector registers to survive a system call.
        run(compiler()?
            .args(["preload/go/runtime.c", "preload/go/start.c", "preload/go/program.c", "preload/clock.c"])
            .args(["-mgeneral-regs-only", "-Wl,-z,defs,-Bsymbolic,-T,preload/go/image.ld", "-o"])
            .arg(out.join("go.so")))?;
    } else {
        fs::write(out.join("go.so"), [])?;
    }

    let mut turns = Vec::new();
    for entry in fs::read_dir("preload/turns")? {
        let path = entry?.path();
        if path.extension().is_some_and(|extension| extension == "c") {
            turns.push(path.display().to_string());
        }
    }
    // The library's bytes must not depend on the order of a folder.
    #[allow(clippy::disallowed_methods, reason = "a build script is not part of the binary")]
    turns.sort();

    let libraries: [(&str, &[&str]); 5] = [
        ("clock.so", &clock),
        ("writes.so", &["preload/writes.c"]),
        ("ports.so", &["preload/ports.c"]),
        ("server.so", &["preload/server.c"]),
        ("turns.so", &Vec::from_iter(turns.iter().map(String::as_str))),
    ];

    let is_known_cpu = is("CARGO_CFG_TARGET_ARCH", "x86_64") || is("CARGO_CFG_TARGET_ARCH", "aarch64");
    if !is("CARGO_CFG_TARGET_OS", "linux") || !is_known_cpu {
        return Ok(libraries.iter().try_for_each(|(name, _)| fs::write(out.join(name), []))?);
    }

    // The library links against no libc, so that it loads under glibc even if Trial is built for musl. But
    // glibc before 2.34 keeps `dlsym`, semaphores and timers in libraries that a program may not load. Empty
    // stand-ins record the need for them; musl takes these names to mean itself.
    let empty = out.join("empty.c");
    fs::write(&empty, "typedef int nothing;\n")?;
    let needed = ["libdl.so.2", "libpthread.so.0", "librt.so.1"];
    for name in needed {
        run(compiler()?.arg(&empty).arg(format!("-Wl,-soname,{name}")).arg("-o").arg(out.join(name)))?;
    }

    libraries.into_iter().try_for_each(|(library, sources)| {
        run(compiler()?
            .args(sources)
            .arg("-Wl,--no-as-needed")
            .args(needed.map(|name| out.join(name)))
            .arg("-o")
            .arg(out.join(library)))
    })
}

/// Takes only the compiler's path: flags for Trial itself, such as `-static`, do not suit a shared library.
fn compiler() -> Result<Command, Box<dyn Error>> {
    let mut command = Command::new(cc::Build::new().try_get_compiler()?.path());
    command.args(["-std=gnu23", "-O2", "-Wall", "-Wextra", "-shared", "-fPIC", "-s", "-fvisibility=hidden"]);
    command.args(["-nostdlib", "-ffreestanding", "-fno-stack-protector"]);
    if env::var_os("CARGO_CFG_TARGET_ARCH").is_some_and(|cpu| cpu == "aarch64") {
        command.arg("-mno-outline-atomics");
    }
    Ok(command)
}

fn run(command: &mut Command) -> Result<(), Box<dyn Error>> {
    if command.status()?.success() { Ok(()) } else { Err(format!("{command:?} failed").into()) }
}
