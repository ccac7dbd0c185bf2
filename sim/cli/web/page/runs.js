// Runs a form, proves its causes, and shows its report beside the one before.

import { compare } from "./comparison.js";
import { button, copyButton, find, make, reportFrame, save } from "./dom.js";
import { changesInWords, fill, noteKept } from "./editor.js";
import { BASE, Engine } from "./engine.js";
import { complain, follow, paragraphs, tell } from "./status.js";

/** @typedef {{form: Form, title: string, outcome: Outcome, element: HTMLElement}} Pane */

const results = find("div", "results");
/** At most two, the older first. @type {Pane[]} */
let panes = [];
/** @type {Engine | undefined} */
let working;

/**
 * @param {Form} form
 * @param {{beside?: Pane, opened?: string, notes?: string[]}} origin the run to compare with, or the link and its notes
 */
export async function run(form, { beside = panes.at(-1), opened, notes = [] } = {}) {
  tell(notes);
  await withEngine(form, async (engine) => {
    const outcome = await engine.call("outcome", BASE, opened);
    outcome.notes.unshift(...notes);
    tell([]);
    if (outcome.link) noteKept(form.choices.text);

    const before = panes.filter((pane) => pane === beside && pane.outcome.name === outcome.name);
    const isEdited = before.some((pane) => pane.form.choices.text !== form.choices.text);
    const title = [`seed ${form.seed}`, changesInWords(form.choices), isEdited && "edited"].filter(Boolean).join(", ");
    const pane = { form, title, outcome, element: make("article", { className: "pane" }) };
    draw(pane, []);
    arrange([...before, pane]);
    results.scrollIntoView();

    // A run that has just been cured should not turn to its next trouble unasked.
    const isCured = before.length > 0 && !outcome.figures.some((figure) => figure.is_harm);
    if (outcome.proves_unasked && !isCured) await prove(engine, pane);
    else offerProof(pane);
  });
}

/** Takes the reports away, so that none is taken for that of a new link. */
export function clear() {
  working?.stop();
  for (const { element } of panes.splice(0)) element.remove();
  compare(panes);
}

/**
 * Runs a form in a new engine, in place of any run under way.
 * @param {Form} form
 * @param {(engine: Engine) => Promise<void>} afterwards
 */
async function withEngine(form, afterwards) {
  working?.stop();
  const engine = new Engine();
  working = engine;
  try {
    await follow(engine, "Running", engine.call("run", form));
    await afterwards(engine);
  } catch (error) {
    await complain(error, form);
  } finally {
    engine.stop();
  }
}

/** @param {Engine} engine @param {Pane} pane */
async function prove(engine, pane) {
  offer(pane, ["Looking for causes and fixes of any failure or outage, by running again with one thing changed…"]);
  try {
    await follow(engine, "Recording the run", engine.call("explain"));
    await follow(engine, "Proving causes", engine.call("prove"), (done, total) => `${done} of at most ${total} runs`);
    pane.outcome = { ...(await engine.call("outcome", BASE)), notes: pane.outcome.notes };
  } catch (error) {
    offerProof(pane);
    throw error;
  }

  const buttons = pane.outcome.cures.map(({ edit, trades_safety, form }) => {
    const tryIt = () => {
      fill(form);
      run(form, { beside: pane });
    };
    const label = `Run with ${changesInWords(edit)}`;
    return trades_safety ? button(`${label} (less safe)`, tryIt) : button(label, tryIt, "cure");
  });
  draw(
    pane,
    buttons.length > 0 ? [make("b", {}, "Try a fix:"), ...buttons] : ["Trial has no fix to offer for this run."],
  );
}

/** @param {Pane} pane */
function offerProof(pane) {
  const isHarmed = pane.outcome.figures.some((figure) => figure.is_harm);
  offer(pane, [
    isHarmed ? "One run proves no cause." : "Any outage in this run can be explained too.",
    button("Look for causes and fixes", () => withEngine(pane.form, (engine) => prove(engine, pane))),
  ]);
}

/** Replaces the next steps that a pane offers. @param {Pane} pane @param {(Node | string)[]} steps */
function offer(pane, steps) {
  pane.element.querySelector(".steps")?.replaceChildren(...steps);
}

/** @param {Pane} pane @param {(Node | string)[]} steps */
function draw(pane, steps) {
  const { name, link, report, notes } = pane.outcome;
  const tools = [
    link ? copyButton("Copy link", link) : "",
    button("Save report", () => save("report.html", report)),
    button("Close", () => arrange(panes.filter((other) => other !== pane))),
  ];

  if (pane.element.contains(document.activeElement)) results.focus({ preventScroll: true });
  pane.element.replaceChildren(
    make("div", { className: "row" }, make("h2", {}, `${name}, ${pane.title}`), ...tools),
    make("div", { className: "message", hidden: notes.length === 0 }, ...paragraphs(notes)),
    make("div", { className: "row steps" }, ...steps),
    reportFrame(report),
  );
}

/** @param {Pane[]} wanted */
function arrange(wanted) {
  // A frame that is moved loads again, so those that stay are not touched.
  for (const { element } of panes.filter((pane) => !wanted.includes(pane))) element.remove();
  find("div", "panes").append(...wanted.filter((pane) => !panes.includes(pane)).map(({ element }) => element));
  panes = wanted;
  compare(panes);

  find("header", "welcome").hidden = panes.length > 0;
  history.replaceState(null, "", panes.at(-1)?.outcome.link ?? BASE);
  results.focus({ preventScroll: true });
}
