// Loads the simulator, and connects the page's buttons, links and dropped files to it.

import * as cluster from "./cluster.js";
import { find } from "./dom.js";
import * as editor from "./editor.js";
import { load, sharedEngine } from "./engine.js";
import * as runs from "./runs.js";
import { busy, complain, follow, tell } from "./status.js";

const DROP_MB_MAX = 8;

const form = find("form", "form");
const fileField = find("input", "files");

async function start() {
  await busy({ title: "Loading the simulator", words: (done) => `${(done / 1e6).toFixed(1)} MB` }, load);
  const first = await (await fetch("first.toml")).text();
  const catalog = await sharedEngine().call("catalog");

  editor.setUp(catalog, first);
  find("span", "version").textContent = catalog.version;
  return { first: editor.plain(first), demo: editor.plain(catalog.demo) };
}

const started = start().catch((error) => {
  throw new Error(`The simulator cannot be loaded (${error.message}). Reload the page, or try a newer browser.`);
});

/** Keeps an early click until the simulator is there. @param {(forms: {first: Form, demo: Form}) => unknown} action */
function whenReady(action) {
  started.then(action).catch(complain);
}

/** @param {"runs" | "live"} wanted */
function showView(wanted) {
  for (const view of ["runs", "live"]) {
    find("div", `${view}-view`).hidden = view !== wanted;
    find("button", `show-${view}`).ariaPressed = String(view === wanted);
  }
}

async function openLink() {
  const opened = location.hash;
  if (!opened) return;
  showView("runs");
  runs.clear();
  find("header", "welcome").hidden = true;

  const { form, notes } = await sharedEngine().call("openLink", opened);
  editor.fill(form);
  editor.noteKept(form.choices.text);
  await runs.run(form, { opened, notes });
}

/** @param {File[]} files */
async function importFiles(files) {
  if (files.length === 0) return;
  if (files.reduce((sum, file) => sum + file.size, 0) > DROP_MB_MAX * 1e6) {
    throw new Error(
      `The page imports at most ${DROP_MB_MAX} MB. Drop only the cluster's files, or use \`trial import\`.`,
    );
  }

  const engine = sharedEngine();
  const { text, notes } = await follow(engine, "Importing", engine.call("importFiles", files));
  showView("runs");
  find("header", "welcome").hidden = true;
  editor.fill(editor.plain(text));
  editor.unfold();
  find("button", "run").focus();
  tell(notes);
}

find("button", "first-run").onclick = () =>
  whenReady(({ first }) => {
    editor.fill(first);
    return runs.run(first);
  });
form.addEventListener("submit", (event) => {
  event.preventDefault();
  whenReady(() => runs.run(editor.read()));
});
form.addEventListener("keydown", (event) => {
  if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) form.requestSubmit();
});

find("button", "show-runs").onclick = () => showView("runs");
find("button", "show-live").onclick = () => {
  showView("live");
  whenReady(({ demo }) => cluster.hasStarted() || cluster.serve(demo));
};
find("button", "go-live").onclick = () => {
  showView("live");
  find("button", "restart").focus();
  whenReady(() => cluster.serve(editor.read()));
};

find("button", "pick-files").onclick = () => fileField.click();
fileField.onchange = () => {
  const files = [...(fileField.files ?? [])];
  // Picking the same file again must count as a change.
  fileField.value = "";
  whenReady(() => importFiles(files));
};
addEventListener("dragover", (event) => {
  const hasFiles = event.dataTransfer?.types.includes("Files") ?? false;
  if (document.body.classList.toggle("dropping", hasFiles)) event.preventDefault();
});
addEventListener("dragleave", () => document.body.classList.remove("dropping"));
addEventListener("drop", (event) => {
  const files = [...(event.dataTransfer?.files ?? [])];
  if (files.length > 0) event.preventDefault();
  document.body.classList.remove("dropping");
  whenReady(() => importFiles(files));
});

addEventListener("hashchange", () => whenReady(openLink));
whenReady(openLink);
