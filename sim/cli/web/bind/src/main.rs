//! Runs wasm-bindgen on the page's module. Unlike an installed tool, this always has the version in `Cargo.lock`,
//! which must be exactly the module's.

use anyhow::{Result, bail};
use wasm_bindgen_cli_support::Bindgen;

fn main() -> Result<()> {
    let [_, module, folder] = &Vec::from_iter(std::env::args_os())[..] else {
        bail!("usage: trial-web-bind MODULE FOLDER");
    };
    Bindgen::new().input_path(module).web(true)?.demangle(false).generate(folder)
}
