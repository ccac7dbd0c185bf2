// A first client with KafkaJS, for ./compare.

const { once } = require("node:events");
const { Kafka, logLevel } = require("kafkajs");

async function main() {
	console.log("waiting");
	const [line] = await once(process.stdin, "data");
	const brokers = String(line).trim().split(",");
	const kafka = new Kafka({ brokers, logLevel: logLevel.NOTHING });

	const admin = kafka.admin();
	await admin.connect();
	const topic = { topic: "t", numPartitions: 1, replicationFactor: 1 };
	await admin.createTopics({ topics: [topic] });
	const producer = kafka.producer();
	await producer.connect();
	await producer.send({ topic: "t", messages: [{ value: "x" }] });

	const consumer = kafka.consumer({ groupId: "g" });
	await consumer.subscribe({ topic: "t", fromBeginning: true });
	await new Promise((eachMessage) => consumer.run({ eachMessage }));
	console.log("read");

	const writer = kafka.producer({ transactionalId: "w", idempotent: true });
	await writer.connect();
	const transaction = await writer.transaction();
	await transaction.send({ topic: "t", messages: [{ value: "y" }] });
	await transaction.commit();
	console.log("committed");

	for (const client of [consumer, producer, writer, admin]) {
		await client.disconnect();
	}
	console.log("closed");
	process.exit();
}

main();
