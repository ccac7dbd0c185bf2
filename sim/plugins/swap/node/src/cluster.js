// Runs `trial serve --stand-in`. It uses no JavaScript timers and no `http`, because tests often mock those.
const { spawn } = require("node:child_process");
const net = require("node:net");
const { PassThrough } = require("node:stream");
const { say, sayOnce } = require("./notes.js");
const settings = require("./settings.js");
const { clusters } = require("./shared.js");

// Only a hung process takes this long; a busy machine must not fail a test.
const PATIENCE_MS = 120_000;
// Tests wait for these lines of Kafka's log.
const STARTED = ["[KafkaServer id=1] started (kafka.server.KafkaServer)", "Kafka Server started"];

/** @typedef {{ name: string, failures: string[] }} Test */

/** A child process that ends with this process at the latest, and never keeps it alive. */
class Cluster {
  port = 0;
  #controlPort = 0;
  #child;
  #closed;
  #hasEnded = false;
  #isUnchecked = false;
  /** @type {string[]} */
  #output = [];
  /** @type {PassThrough[]} */
  #logs = [];
  /** @type {Test | undefined} */
  #test;
  /** @type {Promise<void> | undefined} */
  #ending;

  /**
   * @param {string} binary
   * @param {object} description
   */
  static async start(binary, description) {
    const cluster = new Cluster(binary);
    await cluster.#awaitStart(description);
    clusters.add(cluster);
    return cluster;
  }

  /** @param {string} binary */
  constructor(binary) {
    // Only a shell can merge the two outputs. A detached child gets no Ctrl-C, so clients can still close in order.
    this.#child = spawn("/bin/sh", ["-c", 'exec "$0" serve --stand-in 2>&1', binary], {
      stdio: ["pipe", "pipe", "ignore"],
      detached: true,
    });
    this.#child.on("error", (error) => this.#output.push(error.message));
    // If the binary has ended, its output says why.
    this.#child.stdin.on("error", () => {});
    this.#closed = new Promise((resolve) => this.#child.on("close", resolve)).then(() => {
      this.#hasEnded = true;
      for (const log of this.#logs) log.end();
    });
  }

  get isRunning() {
    return clusters.has(this) && !this.#hasEnded;
  }

  /** Returns a stream of the output so far, and of what follows. */
  logs() {
    const log = new PassThrough({ encoding: "utf8" });
    for (const line of [...STARTED, ...this.#output]) log.write(`${line}\n`);
    if (this.#hasEnded) return log.end();
    this.#logs.push(log);
    return log;
  }

  /** @param {Test} test */
  async begin(test) {
    if (this.#test) return;
    this.#test = test;
    this.#isUnchecked = false;
    await this.#tell("/test/begin", test);
  }

  /** Waits while Trial delivers the test's input again. A second call only waits for the first. */
  async end() {
    const test = this.#test;
    this.#test = undefined;
    if (test) this.#ending = this.#judge(test);
    await this.#ending;
  }

  async stop() {
    await this.end();
    clusters.delete(this);
    process.off("exit", this.#warnIfUnchecked);
    this.#warnIfUnchecked();

    for (const handle of this.#handles()) handle.ref();
    this.#child.stdin.end();
    await this.#closed;
  }

  /** @param {object} description */
  async #awaitStart(description) {
    this.#child.stdin.write(`${JSON.stringify(description)}\n`);
    await Promise.race([this.#closed, new Promise((resolve) => this.#relay(() => resolve(undefined)))]);
    if (!this.#controlPort) throw new Error(["Trial did not start:", ...this.#output, settings.WAY_OUT].join("\n"));

    for (const handle of this.#handles()) handle.unref();
    if (settings.duplicates()) {
      this.#isUnchecked = true;
      process.on("exit", this.#warnIfUnchecked);
    }
  }

  /** @param {() => void} onReady */
  #relay(onReady) {
    let rest = "";
    this.#child.stdout.setEncoding("utf8").on("data", (chunk) => {
      const lines = (rest + chunk).split("\n");
      rest = lines.pop() ?? "";
      for (const line of lines) this.#read(line);
      if (this.#controlPort) onReady();
    });
  }

  /** @param {string} line */
  #read(line) {
    if (this.#controlPort) {
      this.#output.push(line);
      for (const log of this.#logs) log.write(`${line}\n`);
      say(line);
    } else if (line.startsWith("bootstrap.servers=")) {
      this.port = Number(line.split(":").pop());
    } else if (line.startsWith("control=")) {
      this.#controlPort = Number(line.split(":").pop());
      // A suite may start a cluster for each test, with the same warnings each time.
      for (const warning of this.#output) sayOnce(warning);
    } else {
      this.#output.push(line);
    }
  }

  #handles() {
    const pipes = /** @type {net.Socket[]} */ ([this.#child.stdin, this.#child.stdout]);
    return [this.#child, ...pipes];
  }

  #warnIfUnchecked = () => {
    if (!this.#isUnchecked) return;
    sayOnce(
      "warning: TRIAL_DUPLICATES had no effect on a container, because Trial saw no test while it ran. " +
        "Start it in a test file of Jest, Vitest, Mocha or `node --test`, such as in beforeAll. If Jest's globalSetup " +
        "starts it, you can instead pass --runInBand --setupFilesAfterEnv=@testcontainers/kafka.",
    );
  };

  /** @param {Test} test */
  async #judge(test) {
    const { lines = [], fails = false } = await this.#tell("/test/end", test);
    for (const line of lines) say(line);
    if (fails) test.failures.push(...lines);
  }

  /**
   * @param {string} path
   * @param {Test} test
   * @returns {Promise<{ lines?: string[], fails?: boolean }>}
   */
  async #tell(path, { name }) {
    try {
      // Another cluster may have the port by now.
      if (!this.isRunning) throw new Error("the cluster has ended");
      return await post(this.#controlPort, path, JSON.stringify({ name }));
    } catch (error) {
      sayOnce(`warning: ${name} was not checked for duplicates: ${/** @type {Error} */ (error).message}`);
      return {};
    }
  }
}

/**
 * @param {number} port
 * @param {string} path
 * @param {string} body
 */
async function post(port, path, body) {
  const socket = net.connect(port, "127.0.0.1").setEncoding("utf8");
  socket.setTimeout(PATIENCE_MS, () => socket.destroy(new Error("the cluster does not answer")));
  const headers = `Host: 127.0.0.1:${port}\r\nConnection: close\r\nContent-Length: ${Buffer.byteLength(body)}`;
  socket.write(`POST ${path} HTTP/1.1\r\n${headers}\r\n\r\n${body}`);

  let response = "";
  await new Promise((resolve, reject) => {
    socket.on("data", (chunk) => {
      response += chunk;
    });
    socket.on("end", resolve).on("error", reject);
  });

  const answer = JSON.parse(response.slice(response.indexOf("\r\n\r\n")));
  if (!/^\S+ 200 /.test(response)) throw new Error(answer.error);
  return answer;
}

exports.Cluster = Cluster;
