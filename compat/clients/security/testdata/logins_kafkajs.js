// The jobs of package security with kafkajs. They come as JSON on standard input; clients_test.go describes them.
const { readFileSync } = require('fs');
const { setTimeout: sleep } = require('timers/promises');
const { Kafka, logLevel } = require('kafkajs');

const value = (n) => `${n},`.repeat(10000);

function client(job) {
  const config = { brokers: [job.Addr], logLevel: logLevel.NOTHING, connectionTimeout: 60000, authenticationTimeout: 60000,
    reauthenticationThreshold: 1000, retry: { retries: job.Refused ? 0 : 10 } };
  if (job.Protocol.endsWith('SSL')) {
    config.ssl = { ca: readFileSync('ca.crt') };
  }
  if (job.Certificate) {
    Object.assign(config.ssl, { cert: readFileSync(job.Certificate + '.crt'), key: readFileSync(job.Certificate + '.key') });
  }
  if (job.Mechanism) {
    config.sasl = { mechanism: job.Mechanism.toLowerCase(), username: job.User, password: job.Password,
      oauthBearerProvider: async () => ({ value: job.Token }) };
  }
  return new Kafka(config);
}

async function produce(kafka, job) {
  const producer = kafka.producer();
  await producer.connect();
  for (let n = 0; n < job.Records; n++) {
    await producer.send({ topic: job.Topic, messages: [{ value: value(n) }] });
    await sleep(job.PauseMs);
  }
  await producer.disconnect();
}

async function consume(kafka, job) {
  const consumer = kafka.consumer({ groupId: job.Topic, maxWaitTimeInMs: 200 });
  await consumer.connect();
  await consumer.subscribe({ topics: [job.Topic], fromBeginning: true });
  await new Promise((resolve, reject) => {
    const eachMessage = async ({ message }) => {
      const n = Number(message.offset);
      if (message.value.toString() !== value(n)) {
        reject(new Error(`record ${n} has another value`));
      } else if (n === job.Records - 1) {
        resolve();
      }
    };
    consumer.run({ eachMessage }).catch(reject);
  });
  await consumer.disconnect();
}

async function attempt(job) {
  let result = 'ok';
  try {
    const kafka = client(job);
    await produce(kafka, job);
    await consume(kafka, job);
  } catch (e) {
    result = String(e).replace(/\s+/g, ' ');
  }
  console.log(['result', job.Topic, result].join('\t'));
}

Promise.all(JSON.parse(readFileSync(0)).map(attempt)).then(() => process.exit(0));
