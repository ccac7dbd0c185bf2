// Shows the live page of `trial serve` in a frame, answers its requests from a worker, and adds the SQL prompt.

import { find, frame, prose, reportFrame } from "./dom.js";
import { Engine, Refusal } from "./engine.js";
import { complain, follow, tell } from "./status.js";

/** The most time that passes at once. A cluster that nobody watches stands still. */
const STEP_MS_MAX = 5000;
const PRINTED_CHARS_MAX = 200_000;

const stage = find("div", "stage");
const prompt = find("details", "prompt");
const statements = find("textarea", "sql");
const printed = find("pre", "printed");
const sqlForm = find("form", "sql-form");

/** @type {Engine | undefined} */
let current;
let viewedAt = 0;

export const hasStarted = () => current !== undefined;

/** Starts a cluster in place of the last one. @param {Form} form */
export async function serve(form) {
  current?.stop();
  const engine = new Engine();
  current = engine;
  find("button", "restart").onclick = () => serve(form);
  tell([]);
  show("");

  try {
    await follow(engine, "Starting the cluster", engine.call("serve", form));
  } catch (error) {
    if (current === engine) current = undefined;
    engine.stop();
    return complain(error, form);
  }

  const page = frame("Live cluster", "live.html");
  /** @param {string} path @param {{body?: string}} options */
  const request = async (path, { body = "" } = {}) => {
    // The live page asks once more after its last order, when the report has taken its place.
    if (!page.isConnected) return Response.error();
    return answer(engine, path, body).catch((error) => failed(engine, path, error));
  };

  viewedAt = performance.now();
  show("This cluster runs in your tab, in real time.", Object.assign(page, { request }));
  prompt.hidden = false;
}

/** @param {string} note @param {HTMLElement[]} content */
function show(note, ...content) {
  find("span", "live-note").replaceChildren(...prose(note));
  stage.replaceChildren(...content);
  prompt.hidden = true;
}

/** Stands in for the control API. @param {Engine} engine @param {string} path @param {string} body */
async function answer(engine, path, body) {
  const [route, query = ""] = path.split("?");
  if (route === "/live") {
    const passedMs = stage.offsetParent ? Math.min(performance.now() - viewedAt, STEP_MS_MAX) : 0;
    viewedAt = performance.now();
    return new Response(await engine.call("view", passedMs, query));
  }

  if (path === "/fault") await engine.call("inject", body);
  else if (path === "/heal") await engine.call("heal");
  else if (path === "/stop") await finish(engine);
  else if (path.startsWith("/fault/")) await engine.call("heal", Number(path.replace("/fault/", "")));
  else throw new Error(`the live page asked for the unknown route ${path}`);
  return new Response("{}");
}

/** Hands a refused order to the live page. Any other failure ends the cluster. @param {Engine} engine @param {string} path @param {Error} error */
function failed(engine, path, error) {
  const isRefusedOrder = error instanceof Refusal && !engine.ended && path.startsWith("/fault");
  if (!isRefusedOrder && engine === current) {
    engine.stop();
    show("The cluster has stopped.");
    complain(error);
  }
  return new Response(JSON.stringify({ error: error.message }), { status: 400 });
}

/** @param {Engine} engine */
async function finish(engine) {
  show("");
  const report = await follow(engine, "Finishing the scenario", engine.call("finish"));
  engine.stop();
  show("Faults by hand are not recorded here, so this run has no link.", reportFrame(report));
}

/** @param {string} text */
function print(text) {
  printed.textContent = `${printed.textContent}${text}\n`.slice(-PRINTED_CHARS_MAX);
  printed.scrollTo(0, printed.scrollHeight);
}

sqlForm.addEventListener("submit", (event) => {
  event.preventDefault();
  const script = statements.value.trim();
  if (!current || !script) return;

  print(`\nsql> ${script}`);
  // Typing replaces the statement, and an arrow key keeps it for a correction.
  statements.select();
  follow(current, "Executing; Stop ends the cluster", current.call("sql", script)).then(print, complain);
});

statements.addEventListener("keydown", (event) => {
  if (event.key !== "Enter" || event.shiftKey || !statements.value.trimEnd().endsWith(";")) return;
  event.preventDefault();
  sqlForm.requestSubmit();
});
