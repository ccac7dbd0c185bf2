//! Makes the warm JVM that each server is forked from.
//!
//! A new JVM spends seconds on loading Kafka's classes, and more on compiling them. So one JVM does that first, with a
//! cluster of its own (`java/Template.java`), which it then shuts down. The template owes nothing to the scenario or the
//! seed, and no server ever runs in it. Without a whole JDK, or if that cluster fails, each server starts a new JVM.
//!
//! Each server also starts a new JVM if the options for Java set up logging or an agent. That is slower and gives
//! another trace hash, and a note says so. A forked broker is still a process of its own, so a kill leaves nothing but
//! its files.

use std::fmt;
use std::fs;
use std::sync::{Arc, OnceLock};

use trial_kafka_jars::CachedArchive;
use trial_node::Span;
use trial_process::{HostControls, Keeper, Launch, Template};

use crate::clock::SeededClock;
use crate::error::Result;
use crate::kafka::{Kafka, write_jvm_files};
use crate::scratch::Scratch;
use crate::server::{Site, run_command};

const MAIN: &str = "Template";
const SOURCE: &str = include_str!("../java/Template.java");
/// The file from which a fork reads its main class and the arguments.
const COMMAND: &str = "command";

/// The template of one build of Kafka, which is made when the first server needs it.
#[derive(Clone, Default)]
pub(crate) struct SharedTemplate(Arc<OnceLock<std::result::Result<WarmJvm, String>>>);

struct WarmJvm {
    template: Template,
    _scratch: Scratch,
}

impl SharedTemplate {
    pub fn get(&self) -> Option<&Template> {
        Some(&self.0.get()?.as_ref().ok()?.template)
    }

    /// The reason why it could not be made.
    pub fn failure(&self) -> Option<&str> {
        self.0.get()?.as_ref().err().map(String::as_str)
    }
}

impl fmt::Debug for SharedTemplate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("SharedTemplate")
    }
}

impl Kafka {
    /// Takes the warm JVM of `earlier`, if that is the same build.
    pub fn share_template(&mut self, earlier: &Kafka) {
        if (&self.java.path, &self.jars.classpath) == (&earlier.java.path, &earlier.jars.classpath) {
            self.template = earlier.template.clone();
        }
    }

    /// Makes the template, unless that has been tried. Of `like`, it uses only the name.
    pub(crate) fn provide_template(&self, keeper: &Keeper, like: &Site) {
        self.template.0.get_or_init(|| {
            // Every fork would write to the template's files.
            if self.java.opens_own_files {
                return Err("your options for Java set up logging or an agent".to_owned());
            }
            self.warm_up(keeper, like).map_err(|error| error.to_string())
        });
    }

    fn warm_up(&self, keeper: &Keeper, like: &Site) -> Result<WarmJvm> {
        let scratch = Scratch::create()?;
        let site = Site { home: scratch.path().join("template"), ..like.clone() };
        fs::create_dir_all(site.disk())?;
        write_jvm_files(&site)?;

        let clock = SeededClock::new(scratch.path(), Span::ZERO)?;
        self.provide_archive(&clock, keeper, &site)?;
        self.provide_class(keeper, &site)?;

        let mut launch = self.command(&site, &[MAIN]);
        for (_, path) in launch.env.iter_mut().filter(|(name, _)| name == "CLASSPATH") {
            path.push(":.");
        }
        // A fork cannot load that library later.
        let controls = HostControls::create(&site.home, &site.disk())?;
        controls.attach(&mut launch);

        Ok(WarmJvm { template: clock.make_template(keeper, &launch, &site)?, _scratch: scratch })
    }

    fn provide_class(&self, keeper: &Keeper, site: &Site) -> Result<()> {
        let class = site.home.join(MAIN).with_extension("class");
        let cached = CachedArchive::new(&self.java, &self.jars, "template", SOURCE);
        if let Some(bytes) = cached.read() {
            return Ok(fs::write(class, bytes)?);
        }

        let source = format!("{MAIN}.java");
        fs::write(site.home.join(&source), SOURCE)?;
        let javac = self.command(site, &["com.sun.tools.javac.Main", "-proc:none", "-nowarn", &source]);
        run_command(keeper, &javac, "compile, with the compiler of a whole JDK, the template for", site)?;
        cached.write(&fs::read(class)?);
        Ok(())
    }
}

/// Leaves the command for a fork: the words of the launch that follow the JVM's flags.
pub(crate) fn write_command(launch: &Launch, site: &Site) -> std::io::Result<()> {
    let words = launch.args.iter().map(|word| word.to_string_lossy()).skip_while(|it| it.starts_with('-'));
    fs::write(site.home.join(COMMAND), Vec::from_iter(words).join("\n"))
}
