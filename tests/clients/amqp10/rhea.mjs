// The npm package rhea, over TCP and over WebSocket.
import { once } from "node:events";
import rhea from "rhea";
import WebSocket from "ws";
import { Box, deepEqual, end, equal, test } from "../node/report.mjs";

const tcp = { host: "127.0.0.1", port: Number(process.env.AMQP_PORT) };
const web = {
  connection_details: rhea.websocket_connect(WebSocket)(`ws://127.0.0.1:${process.env.HTTP_PORT}/ws`, ["amqp"]),
};

async function connect(way) {
  const connection = rhea.connect({ username: "guest", password: "guest", reconnect: false, ...way });
  await once(connection, "connection_open");
  return connection;
}

async function close(connection) {
  connection.close();
  await once(connection, "connection_close");
}

async function send(connection, address, bodies) {
  const sender = connection.open_sender({ target: { address, durable: 1 } });
  const accepted = new Box();
  sender.on("accepted", (context) => accepted.put(context));
  await once(sender, "sendable");
  for (const body of bodies) sender.send({ body, durable: true });
  for (const _ of bodies) await accepted.next("outcome");
}

function receive(connection, options) {
  const receiver = connection.open_receiver(options);
  const box = new Box();
  receiver.on("message", (context) => box.put(context.message));
  return [receiver, box];
}

for (const [name, way] of Object.entries({ tcp, web })) {
  await test(`messages over ${name}`, async () => {
    const connection = await connect(way);
    const bodies = [...Array(500).keys(), "x".repeat(300000)];
    await send(connection, `rhea-${name}`, bodies);
    const [, box] = receive(connection, `/queues/rhea-${name}`);
    for (const body of bodies) equal((await box.next()).body, body);
    await close(connection);
  });
}

await test("drain", async () => {
  const connection = await connect(tcp);
  await send(connection, "rhea-drain", ["a", "b"]);
  const [receiver, box] = receive(connection, { source: "/queues/rhea-drain", credit_window: 0 });
  await once(receiver, "receiver_open");
  receiver.add_credit(5);
  receiver.drain_credit();
  await once(receiver, "receiver_drained");
  deepEqual([(await box.next()).body, (await box.next()).body], ["a", "b"]);
  await close(connection);
});

await test("a refused link", async () => {
  const connection = await connect(tcp);
  const [context] = await once(connection.open_sender("/queues/rhea-none"), "sender_error");
  equal(context.sender.error.condition, "amqp:not-found");
  await close(connection);
});

// Returns a function that sends a request on the management link and checks the status of its answer.
async function manage(connection) {
  const node = { address: "/management", expiry_policy: "LINK_DETACH" };
  const pair = { name: "pair", snd_settle_mode: 1, source: node, target: node, properties: { paired: true } };
  const requests = connection.open_sender(pair);
  await once(requests, "sendable");
  const [receiver, answers] = receive(connection, pair);
  await once(receiver, "receiver_open");
  return async (status, subject, to, body) => {
    requests.send({ message_id: to, to, subject, reply_to: "$me", body });
    const answer = await answers.next("answer");
    deepEqual([answer.subject, answer.correlation_id], [status, to]);
    return answer.body;
  };
}

// RabbitMQ's library for JavaScript is built on rhea, which reads a boolean of two bytes as a number.
// The library compares the flags of a queue with such numbers, and sends filters without descriptors.
await test("the management link and a stream, as RabbitMQ's library uses them", async () => {
  const connection = await connect(tcp);
  const ask = await manage(connection);
  const flags = (queue) => [queue.durable, queue.exclusive, queue.auto_delete];
  deepEqual(flags(await ask("201", "PUT", "/queues/rhea-own", { durable: false, exclusive: true })), [0, 1, 0]);
  await ask("201", "PUT", "/queues/rhea-stream", { arguments: { "x-queue-type": "stream" } });
  deepEqual(flags(await ask("200", "GET", "/queues/rhea-stream")), [1, 0, 0]);
  await send(connection, "/queues/rhea-stream", ["a", "b"]);
  const filter = { "rabbitmq:stream-offset-spec": 1 };
  const [, box] = receive(connection, { source: { address: "/queues/rhea-stream", filter } });
  equal((await box.next()).body, "b");
  deepEqual(await ask("200", "DELETE", "/queues/rhea-own"), { message_count: 0 });
  await close(connection);
});

await test("bindings from the management link route messages until they are deleted", async () => {
  const connection = await connect(tcp);
  const ask = await manage(connection);
  const queue = "rhea bound/ü";
  const encoded = encodeURIComponent(queue);
  await ask("201", "PUT", `/queues/${encoded}`, { durable: true, arguments: { "x-max-length": 9 } });
  await ask("409", "PUT", `/queues/${encoded}`, { durable: true });
  for (const name of ["rhea-front", "rhea-back"])
    await ask("204", "PUT", `/exchanges/${name}`, { type: "direct", durable: true, auto_delete: false });
  const bind = (ends) => ask("204", "POST", "/bindings", { ...ends, binding_key: "k", arguments: {} });
  await bind({ source: "rhea-front", destination_exchange: "rhea-back" });
  await bind({ source: "rhea-back", destination_queue: queue });
  const sender = connection.open_sender({ target: {} });
  const outcomes = new Box();
  for (const outcome of ["accepted", "released"]) sender.on(outcome, () => outcomes.put(outcome));
  await once(sender, "sendable");
  const publish = (exchange) => {
    sender.send({ to: `/exchanges/${exchange}/k`, body: "m" });
    return outcomes.next("outcome");
  };
  equal(await publish("rhea-front"), "accepted");
  await ask("204", "DELETE", "/bindings/src=rhea-front;dste=rhea-back;key=k;args=");
  deepEqual([await publish("rhea-front"), await publish("rhea-back")], ["released", "accepted"]);
  await ask("204", "DELETE", `/bindings/src=rhea-back;dstq=${encoded};key=k;args=`);
  equal(await publish("rhea-back"), "released");
  const info = await ask("200", "GET", `/queues/${encoded}`);
  deepEqual([info.name, info.type, info.message_count, info.consumer_count], [queue, "classic", 2, 0]);
  equal(info.arguments["x-max-length"], 9);
  deepEqual(await ask("200", "DELETE", `/queues/${encoded}/messages`), { message_count: 2 });
  for (const name of ["rhea-front", "rhea-back"]) await ask("204", "DELETE", `/exchanges/${name}`);
  await ask("200", "DELETE", `/queues/${encoded}`);
  await ask("404", "GET", `/queues/${encoded}`);
  await close(connection);
});

await test("a consumer requeues, annotates and discards a message", async () => {
  const connection = await connect(tcp);
  const ask = await manage(connection);
  const dead = { "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "rhea-dead" };
  await ask("201", "PUT", "/queues/rhea-dead", { durable: true });
  await ask("201", "PUT", "/queues/rhea-work", { arguments: { "x-queue-type": "quorum", ...dead } });
  await send(connection, "/queues/rhea-work", ["job"]);
  const deliveries = new Box();
  const receiver = connection.open_receiver({ source: "/queues/rhea-work", autoaccept: false });
  receiver.on("message", (context) => deliveries.put(context));
  (await deliveries.next()).delivery.release();
  const annotations = { "x-opt-reason": "busy" };
  (await deliveries.next()).delivery.modified({ delivery_failed: true, message_annotations: annotations });
  const { message, delivery } = await deliveries.next();
  deepEqual([message.delivery_count, message.message_annotations["x-opt-reason"]], [1, "busy"]);
  delivery.reject();
  const [, letters] = receive(connection, { source: "/queues/rhea-dead", snd_settle_mode: 1 });
  equal((await letters.next()).body, "job");
  await close(connection);
});

end();
