// Builds clients of each library, and checks their reports. swap.js runs this in a project that lacks the package.
const assert = require("node:assert");
const { once } = require("node:events");
const fs = require("node:fs");
const net = require("node:net");

const SECRET = "hunter2";

/** Returns the lines that `build` causes. */
async function linesOf(build) {
  const file = `${process.env.TRIAL_OBSERVE}/built-${process.pid}.ndjson`;
  const start = fs.existsSync(file) ? fs.readFileSync(file, "utf8").length : 0;
  await build();

  const text = fs.readFileSync(file, "utf8").slice(start);
  assert(!text.includes(SECRET));
  const lines = text.trim().split("\n");
  return lines.map((line) => JSON.parse(line));
}

function origin({ stacks }) {
  const [{ file, line }] = stacks.client;
  return fs.readFileSync(file, "utf8").split("\n")[line - 1];
}

/** `consumerOf` is in the test file, so that its frame needs the runner's source maps. */
exports.checkKafkaJs = async (KafkaContainer, Kafka, consumerOf) => {
  assert.match(String(KafkaContainer), /Trial stands in/);
  const container = await new KafkaContainer("confluentinc/cp-kafka:7.6.0").start();
  assert(container instanceof require("testcontainers").AbstractStartedContainer);

  const kafka = new Kafka({ brokers: [`127.0.0.1:${container.getMappedPort(9093)}`], logLevel: 0 });
  const admin = kafka.admin();
  await admin.createTopics({ topics: [{ topic: "orders" }] });
  await admin.disconnect();

  const [built, subscribed, running] = await linesOf(async () => {
    const consumer = consumerOf(kafka);
    await consumer.connect();
    await consumer.subscribe({ topics: ["orders"], fromBeginning: true });
    await consumer.run({ autoCommit: false });
    await consumer.disconnect();
  });
  await container.stop();

  assert.deepEqual(built.settings, { "group.id": "g", "enable.auto.commit": "true", "auto.offset.reset": "latest" });
  assert.deepEqual([built.kind, built.library, built.given], ["consumer", "kafkajs", ["group.id"]]);
  assert.match(origin(built), /kafka\.consumer\(/);
  assert.deepEqual([subscribed.tag, subscribed.settings["auto.offset.reset"]], [built.tag, "earliest"]);
  assert.equal(running.settings["enable.auto.commit"], "false");
};

exports.checkKafkaJsOnTheWire = async () => {
  const { Kafka } = require("kafkajs");
  const server = net.createServer().listen(0, "127.0.0.1").unref();
  await once(server, "listening");
  const sasl = { mechanism: "plain", username: "shop", password: SECRET };
  const brokers = [`127.0.0.1:${server.address().port}`];
  const kafka = new Kafka({ brokers, clientId: "shop", sasl, retry: { retries: 0 }, logLevel: 0 });

  let producer;
  const [line, other] = await linesOf(() => {
    producer = kafka.producer();
    kafka.admin();
    kafka.producer();
  });
  assert.deepEqual([line.settings, line.given], [{ retries: "0", "enable.idempotence": "false" }, ["retries"]]);
  assert.notEqual(other.tag, line.tag);

  assert.rejects(producer.connect());
  const [socket] = await once(server, "connection");
  const [request] = await once(socket, "data");
  assert.equal(request.toString("utf8", 14, 14 + request.readInt16BE(12)), `shop~trial~${line.tag}`);
};

exports.checkCallbackInterface = async (library) => {
  const { HighLevelProducer, KafkaConsumer, Producer } = require(library);
  const config = Object.freeze({ "group.id": "g", "enable.auto.commit": false, "sasl.password": SECRET });

  let consumer;
  const [reader, writer, ...others] = await linesOf(() => {
    consumer = new KafkaConsumer(config, { "auto.offset.reset": "smallest" });
    assert(new HighLevelProducer({ retries: 0 }, { acks: -1 }) instanceof Producer);
  });

  const settings = { "group.id": "g", "enable.auto.commit": "false", "auto.offset.reset": "earliest" };
  assert.deepEqual([reader.kind, reader.library, reader.settings], ["consumer", "librdkafka", settings]);
  assert.deepEqual([writer.kind, writer.settings, others], ["producer", { acks: "all", retries: "0" }, []]);
  assert.match(origin(writer), /new HighLevelProducer/);
  assert.equal(consumer.getClient().config["client.id"], `rdkafka~trial~${reader.tag}`);
  assert.equal(consumer.globalConfig["client.id"], undefined);

  const [withMap, withoutMap] = await linesOf(() => [new Producer({ acks: 1 }, {}), new Producer({ acks: 1 })]);
  assert.deepEqual([withMap.given, withoutMap.given], [[], library === "node-rdkafka" ? [] : ["acks"]]);
};

exports.checkPromiseInterface = async () => {
  const { Kafka } = require("@confluentinc/kafka-javascript").KafkaJS;
  const kafka = new Kafka({ kafkaJS: { brokers: [], clientId: "shop" } });

  let consumer;
  const [built, connected, ...others] = await linesOf(async () => {
    consumer = kafka.consumer({ kafkaJS: { groupId: "g", fromBeginning: true } });
    consumer.connect();
    await new Promise(setImmediate);
  });

  assert.deepEqual([built.library, built.given], ["confluent-javascript", ["group.id", "auto.offset.reset"]]);
  assert.match(origin(built), /kafka\.consumer\(/);
  const settings = { "group.id": "g", "enable.auto.commit": "true", "auto.offset.reset": "earliest" };
  assert.deepEqual([connected, ...others], [{ tag: built.tag, settings, given: built.given }]);
  assert.equal(consumer._getInternalClient().getClient().config["client.id"], `shop~trial~${built.tag}`);
};
