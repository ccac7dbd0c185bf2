// ksqldb-client against the ksqlDB port. The first round defines; each round adds rows and expects those of all before.
const assert = require("node:assert/strict");
const KsqldbClient = require("ksqldb-client");

const [url, registry] = process.argv.slice(2);
const round = Number(process.argv[4]);
const { protocol, hostname, port } = new URL(url);
const client = new KsqldbClient({ host: `${protocol}//${hostname}`, port });
const FORMATS = ["JSON", "AVRO", "PROTOBUF", "JSON_SR"];

async function succeeded(request) {
  const { data, error, status } = await request;
  assert.equal(status, 200, JSON.stringify(error));
  assert.equal(error, undefined);
  return data;
}

const execute = (sql) => succeeded(client.executeStatement(sql));
const insert = (target, row) => succeeded(client.insertInto(target, row));
const query = async (sql) => (await succeeded(client.query(sql))).rows;

async function define(format) {
  const properties = `KAFKA_TOPIC='orders-${format}', VALUE_FORMAT='${format}'`;
  await execute(`CREATE STREAM orders_${format} (id INT KEY, shop STRING, cents BIGINT) WITH (${properties}, PARTITIONS=2);`);
  const created = await execute(
    `CREATE TABLE totals_${format} AS SELECT shop, COUNT(*) AS orders, SUM(cents) AS cents FROM orders_${format} GROUP BY shop;`,
  );
  assert.equal(created.rows[0].commandStatus.status, "SUCCESS");
  if (format !== "JSON") await execute(`CREATE STREAM inferred_${format} WITH (${properties});`);
}

async function insertAndPull(format) {
  await insert(`orders_${format}`, { id: 2 * round, shop: "north", cents: 100 });
  await insert(`orders_${format}`, { id: 2 * round + 1, shop: "north", cents: 50 });

  const totals = await query(`SELECT * FROM totals_${format} WHERE shop = 'north';`);
  assert.deepEqual(totals, [{ SHOP: "north", ORDERS: 2 * round, CENTS: 150 * round }]);
  if (format === "JSON") return;

  assert.equal((await query(`SELECT shop, cents FROM inferred_${format};`)).length, 2 * round);
  const versions = await fetch(`${registry}/subjects/orders-${format}-value/versions`);
  assert.deepEqual(await versions.json(), [1]);
}

async function pushOldRows(format) {
  const rows = [];
  const properties = { "auto.offset.reset": "earliest" };
  const sql = `SELECT id FROM orders_${format} EMIT CHANGES LIMIT ${2 * round};`;
  await succeeded(client.streamQuery(sql, (data) => rows.push(...(data.rows ?? [])), { properties }));
  assert.deepEqual(rows.map((row) => row.ID).sort(), [2, 3, 4, 5, 6, 7].slice(0, 2 * round));
}

async function pushNewRowsUntilClosed() {
  const rows = [];
  const follow = ({ metadata, rows: more }) => {
    if (!more) return insert("orders_JSON", { id: 0, shop: "south", cents: round });
    rows.push(...more);
    return succeeded(client.terminatePushQuery(metadata.queryId));
  };
  await succeeded(client.streamQuery("SELECT shop, cents FROM orders_JSON EMIT CHANGES;", follow));
  assert.deepEqual(rows, [{ SHOP: "south", CENTS: round }]);
}

async function list() {
  assert.equal((await client.listStreams()).length, 2 * FORMATS.length - 1);
  assert.equal((await client.listTables()).length, FORMATS.length);
  assert.deepEqual((await client.listQueries()).map((it) => it.state), FORMATS.map(() => "RUNNING"));
  assert.ok((await client.listTopics()).some((topic) => topic.name === "orders-AVRO" && topic.replicaInfo.length === 2));
  assert.deepEqual((await client.describeSource("inferred_AVRO")).fields.map((field) => field.name), ["SHOP", "CENTS"]);
}

async function getRefused() {
  assert.equal((await client.executeStatement("DROP STREAM orders_JSON;")).error.error_code, 40001);
  assert.equal((await client.query("SELECT * FROM nothing;")).error.error_code, 40001);
  assert.equal((await client.insertInto("orders_AVRO", { id: 1, cents: "many" })).error.error_code, 40000);
}

async function check(name, work) {
  await work();
  console.log(`ok   round ${round}: ${name}`);
}

async function main() {
  await client.connect();
  for (const format of FORMATS) {
    if (round === 1) await check(`define, ${format}`, () => define(format));
    await check(`insert and pull, ${format}`, () => insertAndPull(format));
    await check(`push old rows, ${format}`, () => pushOldRows(format));
  }
  await check("list and describe", list);
  await check("get refused", getRefused);
  // It comes last, because the other cases would see its row.
  if (round === 3) await check("push new rows until closed", pushNewRowsUntilClosed);
  await client.disconnect();
}

main().catch((error) => {
  console.error(error);
  process.exit(1);
});
