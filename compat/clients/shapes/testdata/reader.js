// reader.js BROKER TOPIC:OFFSET... reads each topic with kafkajs; see ../doc.go.
const { Kafka, logLevel } = require('kafkajs');

const [broker, ...args] = process.argv.slice(2);
const kafka = new Kafka({ brokers: [broker], logLevel: logLevel.NOTHING });

async function read(topic, offset) {
  const consumer = kafka.consumer({ groupId: topic });
  consumer.on(consumer.events.CRASH, ({ payload }) => console.log('failed', topic, payload.error.message));
  await consumer.connect();
  await consumer.subscribe({ topic });
  const admin = kafka.admin();
  await admin.connect();
  await admin.setOffsets({ groupId: topic, topic, partitions: [{ partition: 0, offset }] });
  await consumer.run({ eachMessage: async ({ message }) => console.log('record', topic, message.offset) });
}

for (const arg of args) {
  read(...arg.split(':')).catch((e) => console.log('failed', arg, e.message));
}
