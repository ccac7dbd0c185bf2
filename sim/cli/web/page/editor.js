// The form that describes a run, and its check while the user types.

import { button, find, make, prose, save } from "./dom.js";
import { BASE, Refusal, sharedEngine } from "./engine.js";
import { complain } from "./status.js";

const CHECK_AFTER_MS = 300;

const picker = find("select", "scenario");
const seed = find("input", "seed");
const kafka = find("select", "kafka");
const variant = find("select", "variant");
const settings = find("textarea", "settings");
const text = find("textarea", "text");
const lines = find("div", "lines");

/** @type {Catalog["scenarios"]} */
let scenarios = [];
/** The choices that have no field to type into. @type {Omit<Choices, "text">} */
let others = {};
/** The user's last own text, which picking another scenario must not lose. */
let ownText = "";
/** The texts that a file or a link holds. The page stores none, since one may have secrets. @type {Set<string>} */
const keptTexts = new Set();
let timer = 0;

/** Fills the lists. @param {Catalog} catalog @param {string} first the scenario for newcomers */
export function setUp(catalog, first) {
  scenarios = [{ name: "lost-orders", text: first, fault: null }, ...catalog.scenarios];
  const ofCatalog = make("optgroup", { label: "Scenarios" });
  const ofKafka = make("optgroup", { label: "Bugs of Apache Kafka" });
  for (const { name, fault } of scenarios) {
    (name.startsWith("kafka-") ? ofKafka : ofCatalog).append(new Option(fault ? `${name}: ${fault}` : name, name));
  }
  picker.append(new Option("Your scenario", ""), ofCatalog, ofKafka);
  kafka.append(new Option("default", ""), ...catalog.kafka.map((version) => new Option(version)));

  picker.onchange = () => fill(plain(scenarios.find(({ name }) => name === picker.value)?.text ?? ownText));
  variant.onchange = () => {
    others.variant = variant.selectedIndex > 0 ? JSON.parse(variant.value) : undefined;
  };
  for (const field of [seed, kafka, settings, text]) field.oninput = changed;
  text.onscroll = () => lines.scrollTo(0, text.scrollTop);
  find("button", "save").onclick = () => {
    save("scenario.toml", text.value);
    noteKept(text.value);
  };
  fill(plain(first));
  // Anything typed earlier would just have been overwritten.
  text.readOnly = settings.readOnly = false;
  addEventListener("beforeunload", (event) => {
    if (ownText && !keptTexts.has(ownText)) event.preventDefault();
  });
}

/** Describes a scenario's first seed, without changes. @param {string} text @returns {Form} */
export function plain(text) {
  return { seed: "1", choices: { text } };
}

/** @returns {Form} */
export function read() {
  const set = settings.value.split("\n").map((line) => line.trim().replaceAll("↵", "\n"));
  return {
    seed: seed.value,
    choices: { ...others, text: text.value, kafka: kafka.value || undefined, set: set.filter(Boolean) },
  };
}

/** @param {Form} form */
export function fill(form) {
  others = { ...form.choices };
  seed.value = form.seed;
  text.value = form.choices.text;
  kafka.value = form.choices.kafka ?? "";
  kafka.selectedIndex = Math.max(0, kafka.selectedIndex);
  // A value from the command line may have several lines.
  settings.value = (form.choices.set ?? []).map((setting) => setting.replaceAll("\n", "↵")).join("\n");
  changed();
}

/** Lets the user leave without a warning about this text. @param {string} kept */
export function noteKept(kept) {
  keptTexts.add(kept);
}

export function unfold() {
  find("details", "editing").open = true;
}

/** Puts the changes to a scenario into words. @param {Omit<Choices, "text">} choices */
export function changesInWords({ kafka, variant, set = [], mend = [], allow = [], without_faults = [], nemesis }) {
  const words = [
    kafka && `Kafka ${kafka}`,
    variant?.group_protocol && `group.protocol=${variant.group_protocol}`,
    variant?.transaction_version && `transaction.version=${variant.transaction_version}`,
    nemesis && "random faults",
    ...set,
    ...mend.map((name) => `${name} fixed`),
    ...allow.map((name) => `${name} allowed`),
    ...without_faults.map((number) => `no fault ${number}`),
  ];
  return words.filter(Boolean).join(", ");
}

function changed() {
  picker.value = scenarios.find((known) => known.text === text.value)?.name ?? "";
  if (!picker.value) ownText = text.value;
  picker.options[0].disabled = !ownText;
  settings.rows = Math.min(5, settings.value.split("\n").length);
  showFlags();
  numberLines([]);

  clearTimeout(timer);
  timer = setTimeout(check, CHECK_AFTER_MS);
}

function showFlags() {
  const buttons = [];
  for (const key of /** @type {const} */ (["nemesis", "mend", "allow", "without_faults"])) {
    const words = changesInWords({ [key]: others[key] });
    const remove = () => {
      others[key] = undefined;
      settings.focus();
      changed();
    };
    if (words) buttons.push(button(`Undo: ${words}`, remove));
  }
  find("div", "flags").replaceChildren(...buttons);
}

async function check() {
  // An edit may have taken the chosen variant away.
  const { seed, choices } = read();
  const checkedAt = timer;
  try {
    const checked = await sharedEngine().call("check", { seed, choices: { ...choices, variant: undefined } }, BASE);
    if (checkedAt === timer) showChecked(checked);
  } catch (error) {
    if (!(error instanceof Refusal)) complain(error);
    else if (checkedAt === timer) showProblems(error.problems, []);
  }
}

/** @param {Checked} checked */
function showChecked(checked) {
  showProblems([], checked.notes);
  kafka.options[0].text = checked.kafka ? `${checked.kafka} (default)` : "default";

  const chosen = checked.variants.findIndex(
    ({ value }) => changesInWords({ variant: value }) === changesInWords({ variant: others.variant }),
  );
  if (chosen < 0) others.variant = undefined;
  variant.replaceChildren(...checked.variants.map(({ name, value }) => new Option(name, JSON.stringify(value))));
  variant.selectedIndex = Math.max(0, chosen);
  find("label", "variant-field").hidden = checked.variants.length < 2;
}

/** @param {Problem[]} problems @param {string[]} notes */
function showProblems(problems, notes) {
  const items = problems.map(({ line, what }) =>
    make("li", { className: "wrong" }, line ? button(`Line ${line}`, () => goTo(line)) : "", ...prose(what)),
  );
  items.push(...notes.map((note) => make("li", { className: "note" }, ...prose(note))));
  find("ul", "problems").replaceChildren(...items);
  text.ariaInvalid = String(problems.some(({ line }) => line));
  numberLines(problems);
}

/** Draws the numbers in few elements, since a text may have very many lines. @param {Problem[]} problems */
function numberLines(problems) {
  const wrong = new Map(problems.map(({ line, what }) => [line, what.replaceAll("`", "")]));
  const count = text.value.split("\n").length;
  let plainNumbers = "";
  lines.replaceChildren();
  for (let line = 1; line <= count; line++) {
    if (wrong.has(line)) {
      lines.append(
        make("div", {}, plainNumbers),
        make("div", { className: "wrong", title: wrong.get(line) }, `${line}`),
      );
      plainNumbers = "";
    } else {
      plainNumbers += `${line}\n`;
    }
  }
  lines.append(make("div", {}, plainNumbers));
  lines.scrollTo(0, text.scrollTop);
}

/** @param {number} line */
function goTo(line) {
  const end = text.value.split("\n", line).join("\n").length;
  unfold();
  text.focus();
  text.setSelectionRange(text.value.lastIndexOf("\n", end - 1) + 1, end);
  text.scrollTo(0, line * Number.parseFloat(getComputedStyle(text).lineHeight) - text.clientHeight / 2);
}
