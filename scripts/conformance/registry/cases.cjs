// The serializers of @confluentinc/schemaregistry against a registry.
const assert = require("node:assert");
const serializer = require("./serializer.cjs");

const { client } = serializer;
const schemas = require(process.argv[2]);
const subject = (kind) => `node-${kind}-value`;
const write = (kind, version, row) => serializer.write(kind, `node-${kind}`, { schema: schemas[kind][version], row });

async function read(kind, value) {
  const { id, note } = await serializer.read(kind, `node-${kind}`, value);
  return [id, note];
}

async function evolves(kind) {
  const old = await write(kind, "old", { id: 1 });
  const evolved = await write(kind, "new", { id: 2, note: "gift" });
  assert.deepEqual(await client().getAllVersions(subject(kind)), [1, 2]);
  assert.deepEqual(await read(kind, old), [1, undefined]);
  assert.deepEqual(await read(kind, evolved), [2, "gift"]);
}

async function refused(kind) {
  await assert.rejects(write(kind, "broken", { id: "one" }), { status: 409 });
}

async function main() {
  for (const kind of Object.keys(schemas)) {
    for (const [name, run] of [["registers, evolves, reads with the older", evolves], ["is refused", refused]]) {
      const result = await run(kind).then(() => "ok", (error) => `FAIL: ${String(error).replaceAll("\n", " ")}`);
      if (result !== "ok") process.exitCode = 1;
      console.log(`node ${kind}: ${name}`.padEnd(56), result);
    }
  }
}

main();
