//! Leads an instance to the files that its command names: to its copies of the templates, and back from a try's own folder.
//!
//! The own folder gets links, and the command keeps its words. A word such as `out` may be a topic although a file has that name,
//! and a path that Trial made absolute might need quotes in a script.
//!
//! A template's copy is UTF-8 with LF and no byte order mark. `${name}` and `{{name}}` stay as they are, because many
//! programs fill those themselves. With `--own-folder`, a template that the command does not name is written to `{dir}`
//! under its own path, for a program that reads a file of a fixed name. That needs `--instances 1`.
//!
//! All tries still share a linked file, so state belongs in `{dir}/state`. That path is refused if the command also
//! names the user's own `state`, since both would be the same. The user's folder is added to `PYTHONPATH`, and the
//! shell commands stay in it.

use std::fs;
use std::io::{self, Write};
use std::os::unix::fs::{OpenOptionsExt, symlink};
use std::path::{Component, Path, PathBuf};

use trial_process::Launch;

use crate::obstacle::Obstacle;
use crate::{App, Template, TestPlan};

/// The characters that may stand around a path within an argument, as in `--config=a.yml`, `a.jar:b.jar` or `@options`.
const AROUND_PATHS: [char; 9] = ['=', ':', ',', ';', '@', ' ', '\n', '"', '\''];

/// Fills in the placeholders of a text.
type Fill<'a> = &'a dyn Fn(&str) -> Result<String, Obstacle>;

/// The files of one process.
pub(super) struct NamedFiles<'a> {
    /// The folder at which the user's paths begin.
    home: PathBuf,
    own_folder: Option<&'a Path>,
    /// The real path of each template, and that of its copy.
    copies: Vec<(PathBuf, PathBuf)>,
}

impl<'a> NamedFiles<'a> {
    /// Writes the copies into `tmp`, and the links into the try's folder `dir`.
    pub fn prepare(
        plan: &TestPlan,
        app: &App,
        dir: &'a Path,
        tmp: &Path,
        fill: Fill<'_>,
    ) -> Result<NamedFiles<'a>, Obstacle> {
        let home = std::path::absolute(plan.folder.as_deref().unwrap_or(Path::new("."))).map_err(unusable)?;
        let mut files =
            NamedFiles { home, own_folder: plan.has_own_folder.then_some(dir), copies: Vec::new() };

        for (index, template) in app.templates.iter().enumerate() {
            let original = template.path.canonicalize().map_err(unusable)?;
            let name = template.path.file_name().unwrap_or_default();
            let copy = match paths(app).any(|path| files.real(path).as_ref() == Some(&original)) {
                true => tmp.join(format!("template-{index}")).join(name),
                false => files.place_of_unnamed(app, template)?,
            };
            // Another application's link would lead the copy onto the user's own file.
            if copy.ancestors().take_while(|it| *it != dir && *it != tmp).any(Path::is_symlink) {
                return Err(unnamed(template, NOT_LINKED));
            }
            write_privately(&copy, &filled(template, fill)?).map_err(unusable)?;
            files.copies.push((original, copy));
        }

        if let Some(folder) = files.own_folder {
            paths(app).try_for_each(|path| files.link(plan, folder, path))?;
        }
        Ok(files)
    }

    /// Replaces the paths in an argument that would lead to the wrong file.
    pub fn redirect(&self, text: &str) -> String {
        if self.copies.is_empty() && self.own_folder.is_none() {
            return text.to_owned();
        }

        // A whole argument may be a path with a space.
        let is_one_path = self.real(text).is_some();
        let mut redirected = String::new();
        for piece in text.split_inclusive(|c| !is_one_path && AROUND_PATHS.contains(&c)) {
            let path = piece.trim_end_matches(AROUND_PATHS);
            let real = self.real(path);
            match self.copies.iter().find(|(original, _)| Some(original) == real.as_ref()) {
                Some((_, copy)) => redirected += &copy.to_string_lossy(),
                // No link can lead out of the folder.
                None if self.own_folder.is_some() && path.starts_with("../") => {
                    redirected += &self.home.join(path).to_string_lossy();
                }
                None => redirected += path,
            }
            redirected += &piece[path.len()..];
        }
        redirected
    }

    /// Lets the process run in the try's folder, if the user asked for that.
    pub fn enter_own_folder(&self, launch: &mut Launch) {
        let Some(folder) = self.own_folder else { return };
        launch.folder = Some(folder.to_owned());

        // Python finds a module such as that of `-m flow` in its working folder.
        let mut modules = self.home.clone().into_os_string();
        if let Some(own) = launch.variable("PYTHONPATH") {
            modules.extend([":".into(), own]);
        }
        launch.env.extend([("PYTHONPATH".into(), modules), ("PWD".into(), folder.into())]);
    }

    fn real(&self, path: &str) -> Option<PathBuf> {
        self.home.join(path).canonicalize().ok()
    }

    /// A program may read a file of a fixed name in its working folder.
    fn place_of_unnamed(&self, app: &App, template: &Template) -> Result<PathBuf, Obstacle> {
        let path = std::path::absolute(&template.path).map_err(unusable)?;
        let within = path
            .strip_prefix(&self.home)
            .ok()
            .filter(|it| !it.components().any(|it| it == Component::ParentDir));
        let is_linked =
            |within: &Path| paths(app).any(|path| first_name(Path::new(path)) == first_name(within));

        match (self.own_folder, within) {
            (None, _) => Err(unnamed(template, "add --own-folder")),
            (_, None) => Err(unnamed(template, "put the template within the current folder")),
            _ if app.instances > 1 => Err(unnamed(template, "keep to one instance")),
            (_, Some(within)) if is_linked(within) => Err(unnamed(template, NOT_LINKED)),
            (Some(folder), Some(within)) => Ok(folder.join(within)),
        }
    }

    /// Links the file or folder with which a relative path begins.
    fn link(&self, plan: &TestPlan, folder: &Path, path: &str) -> Result<(), Obstacle> {
        let Some(name) = first_name(Path::new(path)) else { return Ok(()) };
        let (original, link) = (self.home.join(name), folder.join(name));
        if !original.exists() || link.exists() {
            return Ok(());
        }

        if is_meant_as_own(plan, name) {
            let name = name.display();
            return Err(Obstacle::new(format!(
                "--own-folder: the command names your `{name}`, so {{dir}}/{name} would lead there too; rename one of them"
            )));
        }
        symlink(original, link).map_err(unusable)
    }
}

/// Lists the parts of the command and the variables that may be paths.
fn paths(app: &App) -> impl Iterator<Item = &str> {
    let texts = app.command.iter().chain(app.env.iter().map(|(_, value)| value));
    texts.flat_map(|text| text.split(AROUND_PATHS).chain([text.as_str()]))
}

/// Returns true if a command or a template takes this name in the try's folder for its own, and so may empty it.
fn is_meant_as_own(plan: &TestPlan, name: &Path) -> bool {
    let mut texts = Vec::from_iter(plan.reset.iter().chain(&plan.cleanup).chain(&plan.sink.command));
    for app in &plan.apps {
        texts.extend(app.command.iter().chain(app.env.iter().map(|(_, value)| value)));
        texts.extend(app.templates.iter().map(|template| &template.text));
    }

    let ends = texts
        .iter()
        .flat_map(|text| ["{dir}", "TRIAL_DIR"].into_iter().flat_map(|own| text.split(own).skip(1)));
    let mut paths = ends
        .filter_map(|end| end.trim_start_matches(['}', '"']).strip_prefix('/')?.split(AROUND_PATHS).next());
    paths.any(|path| first_name(Path::new(path)) == Some(name))
}

fn first_name(path: &Path) -> Option<&Path> {
    match path.components().find(|it| *it != Component::CurDir)? {
        Component::Normal(name) => Some(Path::new(name)),
        _ => None,
    }
}

/// Many programs have placeholders of their own, as in `${port}` or `{{dir}}`. Those stay as they are.
fn filled(template: &Template, fill: Fill<'_>) -> Result<String, Obstacle> {
    let refuse = |what: &str| Obstacle::new(format!("--template {}: {what}", template.path.display()));

    let mut outer = Vec::new();
    for part in template.text.split("${") {
        let inner: Result<Vec<_>, _> = part.split("{{").map(fill).collect();
        outer.push(inner.map_err(|obstacle| refuse(&obstacle.what))?.join("{{"));
    }

    let text = outer.join("${");
    if text == template.text {
        return Err(refuse(
            "it has no placeholder; write {bootstrap} or {bootstrap:list} in place of the brokers",
        ));
    }
    Ok(text)
}

/// A copy may have a password, and may be a script.
fn write_privately(file: &Path, text: &str) -> io::Result<()> {
    file.parent().map(fs::create_dir_all).transpose()?;
    let mut copy = fs::OpenOptions::new().write(true).create(true).truncate(true).mode(0o700).open(file)?;
    copy.write_all(text.as_bytes())
}

const NOT_LINKED: &str = "name no folder that holds the file";

fn unnamed(template: &Template, cure: &str) -> Obstacle {
    Obstacle::new(format!(
        "--template {}: neither the command nor --env names this file, so the application would not get its copy. If it reads \
         the file from its working folder, {cure}",
        template.path.display()
    ))
}

fn unusable(error: io::Error) -> Obstacle {
    Obstacle::new(format!("cannot prepare the application's files: {error}; check TMPDIR and --template"))
}

#[cfg(test)]
mod tests;
