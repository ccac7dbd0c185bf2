// The serializers of @confluentinc/schemaregistry, as exchange.py calls them.
const { hash } = require("node:crypto");
const { readFileSync } = require("node:fs");
const sr = require("@confluentinc/schemaregistry");
const { createFileRegistry, fromBinary, fromJson } = require("@bufbuild/protobuf");
const { FileDescriptorProtoSchema } = require("@bufbuild/protobuf/wkt");

const VALUE = sr.SerdeType.VALUE;
const serdes = {
  AVRO: [sr.AvroSerializer, sr.AvroDeserializer],
  JSON: [sr.JsonSerializer, sr.JsonDeserializer],
  PROTOBUF: [sr.ProtobufSerializer, sr.ProtobufDeserializer],
};

// Each has empty caches, as another process would.
const client = () => new sr.SchemaRegistryClient({ baseURLs: [process.env.SCHEMA_REGISTRY_URL] });

// Takes the place of generated code: the registry turns a .proto file into a descriptor.
async function firstMessage(source) {
  const subject = `${hash("sha1", source)}.proto`;
  const id = await client().register(subject, { schemaType: "PROTOBUF", schema: source });
  const { schema } = await client().getBySubjectAndId(subject, id, "serialized");
  const file = fromBinary(FileDescriptorProtoSchema, Buffer.from(schema, "base64"));
  return createFileRegistry(file, () => undefined).getMessage(`${file.package}.${file.messageType[0].name}`);
}

async function write(kind, topic, { schema, row }) {
  if (kind === "PROTOBUF") {
    const type = await firstMessage(schema);
    const serializer = new sr.ProtobufSerializer(client(), VALUE, { autoRegisterSchemas: true });
    serializer.registry.add(type);
    return serializer.serialize(topic, fromJson(type, row));
  }
  const useSchemaId = await client().register(`${topic}-value`, { schemaType: kind, schema });
  return new serdes[kind][0](client(), VALUE, { useSchemaId }).serialize(topic, row);
}

const read = (kind, topic, value) => new serdes[kind][1](client(), VALUE, {}).deserialize(topic, value);

async function main([action, kind, topic]) {
  const input = readFileSync(0, "utf8");
  if (action === "write") return (await write(kind, topic, JSON.parse(input))).toString("hex");

  const plain = (name, value) => (name === "$typeName" ? undefined : typeof value === "bigint" ? Number(value) : value);
  return JSON.stringify(await read(kind, topic, Buffer.from(input, "hex")), plain);
}

module.exports = { client, read, write };
if (require.main === module) main(process.argv.slice(2)).then(console.log);
