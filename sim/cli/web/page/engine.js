// Loads the module once, and runs it in workers. Ending a worker is the only way to stop a run or free its memory.

/** The page's address, for links. */
export const BASE = location.origin + location.pathname;

/** @type {WebAssembly.Module} */
let module;
/** @type {Engine | undefined} */
let shared;

/** The module did not do as asked. */
export class Refusal extends Error {
  /** @param {RefusalJson} json */
  constructor({ problems, is_too_large }) {
    super(problems.map(({ line, what }) => (line ? `Line ${line}: ${what}` : what)).join("\n"));
    this.problems = problems;
    this.isTooLarge = is_too_large;
  }
}

/** The user has stopped the worker, or started something else. */
export class Stopped extends Error {}

/** Downloads and compiles the module. @param {(done: number, total: number) => void} progress in bytes */
export async function load(progress) {
  const response = await fetch("trial.wasm.xz", { cache: "no-cache" });
  if (!response.ok || !response.body) throw new Error(`trial.wasm.xz: HTTP ${response.status}`);

  let done = 0;
  const counter = new TransformStream({
    transform(chunk, next) {
      done += chunk.length;
      progress(done, Number(response.headers.get("Content-Length")));
      next.enqueue(chunk);
    },
  });
  const bytes = new window["xz-decompress"].XzReadableStream(response.body.pipeThrough(counter));
  module = await WebAssembly.compile(await new Response(bytes).arrayBuffer());
}

/** One instance of the module, in a worker of its own. */
export class Engine {
  #worker = new Worker("worker.js", { type: "module" });
  /** @type {{resolve: (value: never) => void, reject: (error: Error) => void}[]} */
  #waiting = [];
  /** The reason why the worker has ended. @type {Error | undefined} */
  ended;
  /** @type {(done: number, total: number) => void} */
  onProgress = () => {};

  constructor() {
    this.#worker.onmessage = ({ data }) => this.#receive(data);
    this.#worker.onerror = () => this.stop(new Error("The simulator cannot start. Check the connection, and reload."));
    this.call("start", module).catch((error) => this.stop(error));
  }

  /**
   * @template {keyof Calls} Name
   * @param {Name} name
   * @param {Parameters<Calls[Name]>} values
   * @returns {Promise<Awaited<ReturnType<Calls[Name]>>>}
   */
  call(name, ...values) {
    if (this.ended) return Promise.reject(this.ended);
    this.#worker.postMessage({ name, values });
    return new Promise((resolve, reject) => this.#waiting.push({ resolve, reject }));
  }

  /** Ends the worker, and fails the calls that wait for it. @param {Error} reason */
  stop(reason = new Stopped()) {
    this.ended ??= reason;
    this.#worker.terminate();
    for (const { reject } of this.#waiting.splice(0)) reject(reason);
  }

  /** @param {Reply} reply */
  #receive(reply) {
    if ("done" in reply) this.onProgress(reply.done, reply.total);
    else if ("value" in reply) this.#waiting.shift()?.resolve(/** @type {never} */ (reply.value));
    else if (reply.isFatal) this.stop(new Refusal(reply.refusal));
    else this.#waiting.shift()?.reject(new Refusal(reply.refusal));
  }
}

/** Returns the engine for short calls, which must not wait for a run. */
export function sharedEngine() {
  if (!shared || shared.ended) shared = new Engine();
  return shared;
}
