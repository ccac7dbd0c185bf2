// Appends a line to $TRIAL_OBSERVE/built-PID.ndjson for each client that is built.
//
// The line has a tag, which is also the end of the client's id on the wire. The broker strips it there, and so links the
// requests to the line. Only the settings named in $TRIAL_OBSERVE/settings are written, because others may be secrets.

// Jest's module mocks apply to `require`, but not to this.
const builtin = process.getBuiltinModule ?? require;
const { appendFileSync, readFileSync } = builtin("node:fs");
const { randomBytes } = builtin("node:crypto");
const { fileURLToPath } = builtin("node:url");

/** @typedef {Record<string, unknown>} Settings */

const FOLDER = process.env.TRIAL_OBSERVE;
const LISTED = readFileSync(`${FOLDER}/settings`, "utf8").split(/\s+/);
const FRAMES_MAX = 60;
const JAVA_INT_MAX = 2 ** 31 - 1;
const LIBRARY = /\/node_modules\/(kafkajs|node-rdkafka|@confluentinc\/kafka-javascript)\//;

const ACKS = { "-1": "all" };
const BOOLEANS = { 1: "true", t: "true", 0: "false", f: "false" };
/** @type {Record<string, Record<string, string>>} Other spellings of Java's values. */
const CHOICES = {
  acks: ACKS,
  "request.required.acks": ACKS,
  "enable.idempotence": BOOLEANS,
  "enable.auto.commit": BOOLEANS,
  "enable.auto.offset.store": BOOLEANS,
  "auto.offset.reset": { smallest: "earliest", beginning: "earliest", largest: "latest", end: "latest", error: "none" },
  "isolation.level": {},
  "group.protocol": {},
};

/** The report of one client. Its methods never throw. */
class Built {
  #tag = randomBytes(8).toString("hex");
  /** @type {Record<string, string>} */
  #settings = {};
  /** @type {Set<string>} */
  #given = new Set();

  /** @param {unknown} clientId */
  tagged(clientId) {
    return `${clientId}~trial~${this.#tag}`;
  }

  /**
   * Call it on the stack that builds the client.
   * @param {{ kind: string, library: string, given: Settings, defaults?: Settings }} client
   */
  report({ kind, library, given, defaults = {} }) {
    try {
      this.#merge(given, defaults);
      this.#write({ kind, library, stacks: { client: stack() } });
    } catch {}
  }

  /**
   * Writes all of the settings again, with these changes.
   * @param {{ given?: Settings, defaults?: Settings }} changes
   */
  amend({ given = {}, defaults = {} }) {
    try {
      this.#merge(given, defaults);
      this.#write({});
    } catch {}
  }

  /**
   * @param {Settings} given
   * @param {Settings} defaults
   */
  #merge(given, defaults) {
    for (const name of LISTED) {
      const value = given[name] ?? defaults[name];
      if (!["string", "number", "boolean"].includes(typeof value)) continue;

      this.#settings[name] = spell(name, value);
      if (value === given[name]) this.#given.add(name);
    }
  }

  /** @param {object} fields */
  #write(fields) {
    const line = { tag: this.#tag, settings: this.#settings, given: [...this.#given], ...fields };
    appendFileSync(`${FOLDER}/built-${process.pid}.ndjson`, `${JSON.stringify(line)}\n`);
  }
}

/**
 * @param {string} name
 * @param {unknown} value
 */
function spell(name, value) {
  const text = String(typeof value === "number" ? Math.min(value, JAVA_INT_MAX) : value);
  if (!CHOICES[name]) return text;

  const word = text.toLowerCase();
  return CHOICES[name][word] ?? word;
}

/** Reads the stack as text, because only that has passed through the test runner's source maps. */
function stack() {
  const limit = Error.stackTraceLimit;
  Error.stackTraceLimit = 2 * FRAMES_MAX;
  const text = String(new Error().stack);
  Error.stackTraceLimit = limit;

  const frames = [];
  for (const [, place, line] of text.matchAll(
    /^\s*at (?!.*eval at )(?:async |.*? \()??((?:file:\/)?\/.*):(\d+):\d+\)?$/gm,
  )) {
    const file = place.startsWith("file:") ? fileURLToPath(place) : place;
    const isLeading = frames.length === 0 && LIBRARY.test(file);
    if (!isLeading && !file.startsWith(`${__dirname}/`)) frames.push({ file, line: Number(line) });
  }
  return frames.slice(0, FRAMES_MAX);
}

exports.Built = Built;
