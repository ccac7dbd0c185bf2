//! Tells from the names of a program's sections how it was built. `preload/go/program.c` reads the same signs.

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::Path;

/// Empty for a file that is no program.
pub(super) struct Sections {
    names: Vec<u8>,
}

impl Sections {
    pub(super) fn of(program: &Path) -> Sections {
        Sections { names: read_names(program).unwrap_or_default() }
    }

    pub(super) fn is_go(&self) -> bool {
        self.has(b".go.buildinfo") || self.has(b".gopclntab")
    }

    pub(super) fn is_static(&self) -> bool {
        !self.has(b".interp")
    }

    pub(super) fn has_static_libc(&self) -> bool {
        self.is_static() && self.has(b".fini")
    }

    fn has(&self, wanted: &[u8]) -> bool {
        self.names.split(|&byte| byte == 0).any(|name| name == wanted)
    }
}

/// Reads the table of section names from a little-endian ELF64 file.
fn read_names(program: &Path) -> Option<Vec<u8>> {
    let file = File::open(program).ok()?;
    let number = |offset: u64, length: usize| {
        let mut bytes = [0; 8];
        file.read_exact_at(&mut bytes[..length], offset).ok().map(|()| u64::from_le_bytes(bytes))
    };

    let headers = number(0x28, 8)?;
    let header_size = number(0x3A, 2)?;
    let index = number(0x3E, 2)?;
    let header = headers.checked_add(index * header_size)?;

    let offset = number(header.checked_add(0x18)?, 8)?;
    let size = number(header.checked_add(0x20)?, 8)?;
    let mut names = vec![0; size.min(1 << 16) as usize];
    file.read_exact_at(&mut names, offset).ok()?;
    Some(names)
}
