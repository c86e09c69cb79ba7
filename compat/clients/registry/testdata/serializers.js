// Runs a job of serializers_test.go with Confluent's serializers and kafkajs.
'use strict'
const sr = require('@confluentinc/schemaregistry')
const protobuf = require('@bufbuild/protobuf')
const { FileDescriptorSetSchema } = require('@bufbuild/protobuf/wkt')
const { Kafka, logLevel } = require('kafkajs')

const job = JSON.parse(process.argv[2])
const kafka = new Kafka({ brokers: [job.Bootstrap], logLevel: logLevel.NOTHING })
const registry = new sr.SchemaRegistryClient({ baseURLs: [job.Registry] })
const files = protobuf.fromBinary(FileDescriptorSetSchema, Buffer.from(job.Descriptors, 'base64'))
const Order = protobuf.createFileRegistry(files).getMessage('shop.Events.Order')

/** @type {(topic: string, value: object, headers: object) => Promise<Buffer>} */
function serialize (topic, value, headers) {
  const [kind, place] = topic.split('-')
  const conf = place === 'header' ? { schemaIdSerializer: sr.HeaderSchemaIdSerializer } : {}
  if (kind === 'protobuf') {
    const serializer = new sr.ProtobufSerializer(registry, sr.SerdeType.VALUE, { ...conf, autoRegisterSchemas: true })
    serializer.registry.add(Order)
    return serializer.serialize(topic, protobuf.fromJson(Order, value), headers)
  }
  const Serializer = kind === 'avro' ? sr.AvroSerializer : sr.JsonSerializer
  return new Serializer(registry, sr.SerdeType.VALUE, { ...conf, useLatestVersion: true, validate: true })
    .serialize(topic, value, headers)
}

/** @returns {Promise<void>} */
async function write () {
  const producer = kafka.producer()
  await producer.connect()
  for (const topic of job.Topics) {
    const headers = {}
    const value = await serialize(topic, JSON.parse(job.Write), headers)
    await producer.send({ topic, messages: [{ value, headers }] })
  }
  await producer.disconnect()
}

/** @returns {Promise<void>} */
async function read () {
  const consumer = kafka.consumer({ groupId: 'javascript', maxWaitTimeInMs: 100 })
  await consumer.subscribe({ topics: job.Topics, fromBeginning: true })
  const records = []
  await new Promise(resolve => consumer.run({ eachMessage: async record => records.push(record) === job.Read && resolve() }))
  await consumer.disconnect()
  const deserializers = { avro: sr.AvroDeserializer, json: sr.JsonDeserializer, protobuf: sr.ProtobufDeserializer }
  for (const { topic, message } of records) {
    const deserializer = new deserializers[topic.split('-')[0]](registry, sr.SerdeType.VALUE, { validate: true })
    const value = await deserializer.deserialize(topic, message.value, message.headers)
    console.log(topic, JSON.stringify(value, (key, member) => key === '$typeName' ? undefined : member))
  }
}

(job.Write ? write : read)()
