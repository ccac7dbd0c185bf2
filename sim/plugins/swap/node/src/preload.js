// Installs the swap where the package is not installed. `trial campaign` loads this file into every Node process, with
// `--require`. It changes the source of a few modules as they load, and nothing else.
const fs = require("node:fs");
const Module = require("node:module");

const MARK = "// Rewritten by trial-swap";
const CONTAINER = "@testcontainers/kafka/build/index.js";
/** The modules of Kafka's clients, each with its patch in observe.js. */
const OBSERVED = new Map([
  ["kafkajs/src/index.js", "kafkaJs"],
  ["kafkajs/src/cluster/index.js", "kafkaJsCluster"],
  ["node-rdkafka/lib/client.js", "nodeRdkafkaClient"],
  ["@confluentinc/kafka-javascript/lib/client.js", "callbackClient"],
  ["@confluentinc/kafka-javascript/lib/kafkajs/_producer.js", "promiseClient"],
  ["@confluentinc/kafka-javascript/lib/kafkajs/_consumer.js", "promiseClient"],
]);

const { readFileSync } = fs;
const isObserving = Boolean(process.env.TRIAL_OBSERVE);

// Unlike `registerHooks`, this does not change how Node loads any other module. All of the modules above are CommonJS.
const compile = Reflect.get(Module.prototype, "_compile");
/** @type {(this: unknown, source: string, path: string, ...rest: unknown[]) => unknown} */
function compileRewritten(source, path, ...rest) {
  return compile.call(this, rewrite(path, source), path, ...rest);
}
Reflect.set(Module.prototype, "_compile", compileRewritten);

// Jest, and Vitest's vm pools, read and compile modules themselves. Any other reader, such as a bundler, gets the real file.
/** @type {(this: unknown, ...args: unknown[]) => unknown} */
function readRewritten(...args) {
  const [path] = args;
  const content = Reflect.apply(readFileSync, this, args);
  if (typeof path !== "string") return content;

  const name = moduleName(path);
  if (name !== CONTAINER && !OBSERVED.has(name)) return content;
  const isRunner = /node_modules\/(jest-runtime|@jest\/transform|vitest)\//.test(String(new Error().stack));
  if (!isRunner) return content;

  const source = rewrite(path, String(content));
  return typeof content === "string" ? source : Buffer.from(source);
}
Reflect.set(fs, "readFileSync", readRewritten);
Module.syncBuiltinESMExports();

/**
 * @param {string} path
 * @param {string} source
 */
function rewrite(path, source) {
  const name = moduleName(String(path));
  if (name === CONTAINER) return container() ?? source;

  const patch = OBSERVED.get(name);
  if (!patch || !isObserving || source.includes(MARK)) return source;
  return `${source}\n${MARK}\ntry { module.exports = require(${own("observe.js")}).${patch}(module.exports); } catch {}\n`;
}

/** Returns Trial's classes as source. In the original's place, they find the same `testcontainers` as the original. */
function container() {
  const settings = require("./settings.js");
  if (!settings.isActive() || !settings.binary()) return undefined;

  const source = readFileSync(`${__dirname}/container.js`, "utf8");
  return source.replace(/require\("\.\/(.+?)"\)/g, (_, file) => `require(${own(file)})`);
}

/** @param {string} path */
function moduleName(path) {
  const folder = "/node_modules/";
  const start = path.lastIndexOf(folder);
  return start < 0 ? "" : path.slice(start + folder.length);
}

/** @param {string} file */
function own(file) {
  return JSON.stringify(`${__dirname}/${file}`);
}
