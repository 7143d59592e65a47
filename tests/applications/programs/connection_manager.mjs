// A work queue with amqp-connection-manager, which uses confirms and publishes again by default.
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import amqp from "amqp-connection-manager";

const urls = process.env.NODES.split(",").map((node) => `amqp://${node}/${process.env.VHOST}`);
const channel = amqp.connect(urls).createChannel({ setup: (raw) => raw.assertQueue("jobs") });

async function work(message) {
  await sleep(100);
  console.log(`done ${message.content}`);
  channel.ack(message);
}

if (process.argv[2] === "work") {
  await channel.consume("jobs", work, { prefetch: 1 });
} else {
  for await (const job of createInterface({ input: process.stdin })) {
    try {
      await channel.sendToQueue("jobs", Buffer.from(job), { persistent: true });
      console.log(`sent ${job}`);
    } catch (error) {
      console.log(`failed ${job} ${error}`);
    }
  }
}
