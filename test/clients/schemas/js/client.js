// Confluent's JavaScript serializers. test/interop/schemas/clients.go lists the commands.
// The package's index is not used, since it loads the libraries of the clouds' key services.
'use strict';

const fs = require('node:fs');
const readline = require('node:readline');
const { createFileRegistry, fromBinary, fromJson, toJson } = require('@bufbuild/protobuf');
const { FileDescriptorSetSchema } = require('@bufbuild/protobuf/wkt');
const { SchemaRegistryClient } = require('@confluentinc/schemaregistry/dist/schemaregistry-client');
const { AvroDeserializer, AvroSerializer } = require('@confluentinc/schemaregistry/dist/serde/avro');
const { JsonDeserializer, JsonSerializer } = require('@confluentinc/schemaregistry/dist/serde/json');
const { ProtobufDeserializer, ProtobufSerializer } = require('@confluentinc/schemaregistry/dist/serde/protobuf');
const { HeaderSchemaIdSerializer, SerdeType } = require('@confluentinc/schemaregistry/dist/serde/serde');
const checks = require('./registry');

const [urls, descriptors] = process.argv.slice(2);
const HEADER = '__value_schema_id';
const registry = createFileRegistry(fromBinary(FileDescriptorSetSchema, fs.readFileSync(descriptors)));
const Order = registry.getMessage('shop.Order');
const serializers = { avro: AvroSerializer, json: JsonSerializer, protobuf: ProtobufSerializer };
const deserializers = { avro: AvroDeserializer, json: JsonDeserializer, protobuf: ProtobufDeserializer };

// connect returns a client with empty caches.
const connect = () => new SchemaRegistryClient({ baseURLs: urls.split(','), maxRetries: 1, retriesWaitMs: 20 });

const commands = {
  async encode(format, topic, how, text) {
    const ways = new Set(how.split('+'));
    const message = format === 'protobuf' ? Order : registry.getMessage(format);
    const serializer = new serializers[message ? 'protobuf' : format](connect(), SerdeType.VALUE, {
      autoRegisterSchemas: ways.has('auto'),
      useLatestVersion: ways.has('latest'),
      normalizeSchemas: ways.has('normalize'),
      useSchemaId: ways.has('id') ? (await connect().getLatestSchemaMetadata(`${topic}-value`)).id : undefined,
      schemaIdSerializer: ways.has('header') ? HeaderSchemaIdSerializer : undefined,
      validate: true,
      ...(message && { registry }), // Avro's library has an option of the same name
    });
    const [value, headers] = [JSON.parse(text), {}];
    const data = await serializer.serialize(topic, message ? fromJson(message, value) : value, headers);
    return `${data.toString('hex')},${headers[HEADER]?.toString('hex') ?? ''}`;
  },
  async decode(format, topic, record) {
    const [data, header] = record.split(',').map((digits) => Buffer.from(digits, 'hex'));
    const client = connect();
    // The deserializer forgets to ask for a nested reference as a descriptor, and would fail on its text.
    if (format === 'protobuf') await client.getSchemaMetadata('shop/address.proto', 1, true, 'serialized');
    const deserializer = new deserializers[format](client, SerdeType.VALUE, { validate: true });
    const value = await deserializer.deserialize(topic, data, header.length > 0 ? { [HEADER]: header } : {});
    return JSON.stringify(format === 'protobuf' ? toJson(Order, value) : value);
  },
  register: (subject, schema) => connect().register(subject, { schema }),
  checks: () => Object.keys(checks).join('\t'),
  check: (name) => checks[name](connect),
};

(async () => {
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const [command, ...args] = line.split('\t');
    try {
      console.log('ok', String((await commands[command](...args)) ?? ''));
    } catch (error) {
      console.log('failed', String(error.stack).replaceAll('\n', ' | '));
    }
  }
})();
