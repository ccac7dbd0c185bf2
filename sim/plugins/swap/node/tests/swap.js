// Runs the suites as a user would, and reads what they print. `check` installs the package and runs this file.
const assert = require("node:assert");
const { execFile, spawn } = require("node:child_process");
const { once } = require("node:events");
const fs = require("node:fs");
const net = require("node:net");
const { describe, it } = require("node:test");
const { setTimeout: sleep } = require("node:timers/promises");

const ANNOUNCEMENT = "trial: Trial stands in for Testcontainers' KafkaContainer.";
const IMPORT = 'const { KafkaContainer } = require("@testcontainers/kafka");';
const IS_ORIGINAL = `${IMPORT} assert(new KafkaContainer() instanceof require("trial-swap-original").KafkaContainer);`;
const RUNNERS = {
  jest: ["node_modules/.bin/jest", "--injectGlobals=false", "--testTimeout=60000", "jest.test"],
  vitest: ["node_modules/.bin/vitest", "run", "--testTimeout=60000", "--hookTimeout=60000", "vitest.test"],
  mocha: ["node_modules/.bin/mocha", "--timeout=60000", "mocha.test.js"],
  node: ["--test", "--test-reporter=spec", "node.test.mjs"],
};
const REQUIRES = `${IMPORT} const { Kafka } = require("kafkajs"); const { checkKafkaJs } = require("./observed.js");`;
const IMPORTS = REQUIRES.replace(/const (.*?) = require\((.*?)\)/g, "import $1 from $2");
const BARE_RUNNERS = {
  jest: {
    file: "a.spec.js",
    head: REQUIRES,
    args: ["../node_modules/.bin/jest", "--rootDir=.", "--testTimeout=60000"],
  },
  vitest: {
    file: "b.spec.ts",
    // The types take lines that the compiled code lacks.
    head: `${IMPORTS}\ninterface Order {\n  id: string;\n}`,
    args: ["../node_modules/.bin/vitest", "run", "--globals", "--testTimeout=60000"],
  },
  mocha: { file: "c.spec.mjs", head: IMPORTS, args: ["../node_modules/.bin/mocha", "--exit", "--timeout=60000"] },
  node: {
    file: "d.spec.mjs",
    head: `${IMPORTS} import { it } from "node:test";`,
    args: ["--test", "--test-force-exit"],
  },
};
// With TRIAL_DUPLICATES=fail, the two tests of the planted duplicate fail, and only for that reason.
const TWO_OF_FOUR = /2 failed\W+2 passed|2 passing.*\s+2 failing|pass 2\W+fail 2/;

async function node(args, variables = {}, expectedCode = 0, cwd = ".") {
  const env = { ...process.env, NO_COLOR: "1", ...variables };
  const { code, output } = await new Promise((resolve) => {
    execFile(process.execPath, args, { cwd, env, timeout: 300_000 }, (error, stdout, stderr) => {
      resolve({ code: error ? error.code : 0, output: stdout + stderr });
    });
  });
  assert.strictEqual(code, expectedCode, output);
  return output;
}

function reported(output) {
  const findings = output.matchAll(/trial: (?:\w+ > )?(first|second): (planted|idempotent)-orders/g);
  return [...new Set([...findings].map(([, test, suite]) => `${suite} ${test}`))];
}

/** Runs Node as `trial campaign` does, in a project that has the original package. `check` has prepared both. */
async function campaign(args) {
  const folder = fs.mkdtempSync(`${__dirname}/observed-`);
  fs.writeFileSync(
    `${folder}/settings`,
    "acks\nretries\nenable.idempotence\ngroup.id\nenable.auto.commit\nauto.offset.reset\n",
  );
  const variables = {
    NODE_OPTIONS: `--require ${__dirname}/../unpacked/node_modules/trial-swap/src/preload.js`,
    TRIAL: require("@testcontainers/kafka/src/settings.js").binary(),
    TRIAL_OBSERVE: folder,
  };
  return await node(args, variables, 0, "bare");
}

describe("trial-swap", { concurrency: 3 }, () => {
  for (const [runner, args] of Object.entries(RUNNERS)) {
    it(`fails the tests with a duplicate under ${runner}`, async () => {
      const output = await node(args, { TRIAL_DUPLICATES: "fail" }, runner === "mocha" ? 2 : 1);
      assert.deepStrictEqual(reported(output), ["planted first", "planted second"], output);
      assert.match(output, TWO_OF_FOUR);
      assert.doesNotMatch(output, /deep-equal|deepStrictEqual|trial: warning/);
    });
  }

  for (const [runner, { file, head, args }] of Object.entries(BARE_RUNNERS)) {
    it(`swaps and reports without the package under ${runner}`, async () => {
      const test = `it("reports", () => checkKafkaJs(KafkaContainer, Kafka, (kafka) => kafka.consumer({ groupId: "g", maxWaitTimeInMs: 10 })));`;
      fs.writeFileSync(`bare/${file}`, `${head}\n${test}\n`);
      assert((await campaign([...args, file])).includes(ANNOUNCEMENT));
    });
  }

  it("reports the clients of each library, and tags their ids", async () => {
    const script = `import observed from "./observed.js";
      await observed.checkCallbackInterface("node-rdkafka");
      await observed.checkCallbackInterface("@confluentinc/kafka-javascript");
      await observed.checkPromiseInterface();
      await observed.checkKafkaJsOnTheWire();
      process.exit();`;
    await campaign(["-e", script]);
  });

  it("shows other programs the real files", async () => {
    const script = 'fs.readFileSync(require.resolve("kafkajs/src"), "utf8").includes("trial")';
    assert.strictEqual(await campaign(["-p", script]), "false\n");
  });

  it("only reports duplicates by default", async () => {
    const output = await node([...RUNNERS.mocha, "--grep=planted"], { TRIAL_DUPLICATES: "report" });
    assert.deepStrictEqual(reported(output), ["planted first", "planted second"], output);
  });

  it("has the original's API and types", async () => {
    const flags = ["--strict", "--skipLibCheck", "--module", "nodenext", "--types", "node"];
    await node(["node_modules/.bin/tsc", ...flags, "containers.ts"]);

    const output = await node(["containers.js"]);
    assert.match(output, /^done/);
    assert.strictEqual(output.split(ANNOUNCEMENT).length, 2, output);
    assert.match(output, /trial: warning: withCommand\(\) has no effect/);
    assert.match(output, /trial: .*no.such.setting/i);
  });

  it("warns if it sees no test", async () => {
    const output = await node(["-e", `${IMPORT} new KafkaContainer().start()`], { TRIAL_DUPLICATES: "report" });
    assert.match(output, /TRIAL_DUPLICATES had no effect.*beforeAll/);
  });

  it("gives the original if it is off", async () => {
    assert.doesNotMatch(await node(["-e", IS_ORIGINAL], { TRIAL_SWAP: "Off" }), /trial:/);
    assert.match(await node(["-e", IMPORT], { TRIAL_SWAP: "maybe" }, 1), /TRIAL_SWAP=maybe is not valid/);
  });

  it("gives the original on a platform without a binary", async () => {
    const script = `Object.defineProperty(process, "arch", { value: "vax" }); ${IS_ORIGINAL}`;
    assert.match(await node(["-e", script]), /has no binary for \w+-vax/);
  });

  it("ends the cluster with a killed run", async () => {
    const start = "new KafkaContainer().start().then((kafka) => console.log(kafka.getFirstMappedPort()));";
    const run = spawn(process.execPath, ["-e", `${IMPORT} ${start} process.stdin.resume();`]);
    const port = Number(await once(run.stdout, "data"));
    const connect = async () => {
      const socket = net.connect(port, "127.0.0.1");
      await once(socket, "connect");
      socket.destroy();
    };
    await connect().finally(() => run.kill("SIGKILL"));

    await assert.rejects(async () => {
      for (let tries = 0; tries < 200; tries++) await connect().then(() => sleep(50));
    }, /ECONN/);
  });
});
