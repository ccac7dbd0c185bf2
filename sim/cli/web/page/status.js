// The page's message, and its bar of progress.

import { copyButton, find, make, prose } from "./dom.js";
import { BASE, Refusal, Stopped, sharedEngine } from "./engine.js";

const message = find("div", "message");
const bar = find("div", "busy");
const meter = find("progress", "progress");
const stop = find("button", "stop");

/** @typedef {{title: string, amount: string, part?: number, onStop?: () => void}} Activity */
/** The bar shows the last of these. @type {Set<Activity>} */
const activities = new Set();

/** Makes paragraphs of lines that were written for a terminal. @param {string[]} lines */
export function paragraphs(lines) {
  // A config's name keeps its case.
  const capitalized = lines.map((line) => line.replace(/^[a-z](?=[a-z]* )/, (letter) => letter.toUpperCase()));
  return capitalized.map((line) => make("p", {}, ...prose(line)));
}

/** Replaces the message. @param {string[]} lines */
export function tell(lines) {
  message.replaceChildren(...paragraphs(lines));
  message.className = "message";
  message.hidden = lines.length === 0;
  message.scrollIntoView({ block: "nearest" });
}

/**
 * Shows an error. If the run of `form` was too large, adds the command for it.
 * @param {unknown} error
 * @param {Form} [form]
 */
export async function complain(error, form) {
  if (error instanceof Stopped) return;
  tell((error instanceof Error ? error.message : String(error)).split("\n"));
  message.classList.add("bad");

  if (form && error instanceof Refusal && error.isTooLarge) {
    const { command } = await sharedEngine().call("check", form, BASE);
    const install = make("a", { href: "manual/installing.html" }, "Install Trial");
    message.append(
      make("pre", {}, command),
      make("div", { className: "row" }, copyButton("Copy command", command), install),
    );
  }
}

/**
 * Shows the bar while `work` goes on.
 * @template T
 * @param {{title: string, words?: (done: number, total: number) => string, onStop?: () => void}} about
 * @param {(progress: (done: number, total: number) => void) => Promise<T>} work
 */
export async function busy({ title, words, onStop }, work) {
  /** @type {Activity} */
  const activity = { title, amount: "", onStop };
  activities.add(activity);
  draw();

  try {
    return await work((done, total) => {
      activity.amount = words?.(done, total) ?? "";
      activity.part = total > 0 ? done / total : undefined;
      draw();
    });
  } finally {
    activities.delete(activity);
    draw();
  }
}

/**
 * Like `busy`, for a call to an engine that the user may stop.
 * @template T
 * @param {import("./engine.js").Engine} engine
 * @param {string} title
 * @param {Promise<T>} call
 * @param {(done: number, total: number) => string} words
 */
export function follow(engine, title, call, words = (done) => `${Math.round(done)} s of simulated time`) {
  const onStop = () => {
    engine.stop();
    tell(["Stopped."]);
  };
  return busy({ title, words, onStop }, (progress) => {
    engine.onProgress = progress;
    return call;
  });
}

function draw() {
  const activity = [...activities].at(-1);
  bar.hidden = !activity;
  stop.onclick = activity?.onStop ?? null;
  if (!activity) return;

  const title = find("b", "activity");
  // A screen reader would repeat it.
  if (title.textContent !== activity.title) title.textContent = activity.title;
  find("span", "amount").textContent = activity.amount;
  stop.hidden = !activity.onStop;
  if (activity.part === undefined) meter.removeAttribute("value");
  else meter.value = activity.part;
}

addEventListener("keydown", ({ key }) => key === "Escape" && stop.click());
