// Holds one instance of the module, and answers the page's calls in order.

import init, { catalog, check, Dropped, LiveCluster, open_link, PageRun, start } from "./trial_web.js";

const PROGRESS_EVERY_MS = 100;

/** @type {PageRun} */
let run;
/** @type {LiveCluster} */
let cluster;
let panic = "";
let reportedAt = 0;
let queue = Promise.resolve();

/** @param {Reply} message */
const reply = (message) => postMessage(message);

/** The functions that the module imports. */
const trialHost = {
  /** @param {number} done @param {number} total */
  progress(done, total) {
    if (performance.now() - reportedAt < PROGRESS_EVERY_MS) return;
    reportedAt = performance.now();
    reply({ done, total });
  },
  /** @param {string} message */
  panicked(message) {
    panic = message;
  },
};
Object.assign(globalThis, { trialHost });

/** @type {Calls} */
const calls = {
  start: (module) => init({ module_or_path: module }).then(start),
  catalog: () => JSON.parse(catalog()),
  check: (form, base) => JSON.parse(check(JSON.stringify(form), base)),
  openLink: (address) => JSON.parse(open_link(address)),
  async importFiles(files) {
    const dropped = new Dropped();
    for (const file of files) dropped.add(file.name, new Uint8Array(await file.arrayBuffer()));
    return JSON.parse(dropped.scenario());
  },

  run(form) {
    run = new PageRun(JSON.stringify(form));
  },
  explain: () => run.explain(),
  prove: () => run.prove(),
  outcome: (base, opened) => JSON.parse(run.outcome(base, opened)),

  serve(form) {
    cluster = new LiveCluster(JSON.stringify(form));
  },
  view(passedMs, query) {
    cluster.advance(passedMs);
    return cluster.view(query);
  },
  inject: (fault) => cluster.inject(fault),
  heal: (id) => cluster.heal(id),
  sql: (script) => cluster.sql(script),
  finish: () => cluster.finish(),
};

/** Describes a failure that is no refusal of the module. @param {unknown} error @returns {RefusalJson} */
function breakdown(error) {
  let what = `the simulator ended, probably for lack of memory (${error}); run this on your machine`;
  if (panic) what = `Trial has a bug; please report it with the scenario and the seed: ${panic}`;
  if (error instanceof DOMException) what = "a file cannot be read; drop the files themselves, not their folder";
  return { problems: [{ line: null, what }], is_too_large: !panic };
}

/** @param {{name: keyof Calls, values: unknown[]}} call */
async function answer({ name, values }) {
  try {
    reply({ value: await Reflect.apply(calls[name], calls, values) });
  } catch (error) {
    const isFatal = typeof error !== "string";
    reply({ refusal: isFatal ? breakdown(error) : JSON.parse(error), isFatal });
  }
}

addEventListener("message", ({ data }) => {
  queue = queue.then(() => answer(data));
});
