// MQTT.js, stompjs and CloudAMQP's client in Chromium, and the package ws in Node.
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { chromium } from "playwright-core";
import WebSocket from "ws";
import { deepEqual, end, equal, ok, test } from "../node/report.mjs";

const at = (port, path) => `ws://127.0.0.1:${process.env[port]}${path}`;
const urls = {
  stomp: at("WEB_STOMP_PORT", "/ws"),
  mqtt: at("WEB_MQTT_PORT", "/ws"),
  managementMqtt: at("HTTP_PORT", "/mqtt"),
  amqp: at("HTTP_PORT", "/"),
};
const read = (path) => readFileSync(new URL(path, import.meta.url), "utf8");
const scripts = {
  "/mqtt.js": "node_modules/mqtt/dist/mqtt.min.js",
  "/stomp.js": "node_modules/@stomp/stompjs/bundles/stomp.umd.js",
  "/amqp.mjs": "node_modules/@cloudamqp/amqp-client/dist/amqp-websocket-client.mjs",
};
const site = createServer((request, response) => {
  const script = scripts[request.url];
  response.setHeader("content-type", `text/${script ? "javascript" : "html"}; charset=utf-8`);
  response.end(script ? read(script) : '<script src="/mqtt.js"></script><script src="/stomp.js"></script>');
}).listen(0, "127.0.0.1");
await once(site, "listening");
const browser = await chromium.launch({ executablePath: "/usr/bin/chromium", args: ["--no-sandbox", "--disable-gpu"] });
const page = await browser.newPage();
await page.goto(`http://127.0.0.1:${site.address().port}/`);

await test("ws: no compression, ping and a clean close", async () => {
  const socket = new WebSocket(urls.stomp, ["v10.stomp", "v12.stomp"], { perMessageDeflate: true });
  await once(socket, "open");
  deepEqual([socket.protocol, socket.extensions], ["v12.stomp", ""]);
  socket.ping("there?");
  equal(String((await once(socket, "pong"))[0]), "there?");
  socket.close(1000);
  equal((await once(socket, "close"))[0], 1000);
});

await test("the program of docs/develop/websocket.md", async () => {
  const program = /```js\n(.*?)```/s.exec(read("../../../docs/develop/websocket.md"))[1];
  const message = page.waitForEvent("console", (line) => line.text().startsWith("MESSAGE"));
  await page.addScriptTag({ content: program.replace("ws://localhost:15674/ws", urls.stomp) });
  ok((await message).text().includes("\n\nHello, world"));
});

await test("a browser sends with MQTT and AMQP, and receives with every protocol", async () => {
  const received = await page.evaluate(async (urls) => {
    const got = { stomp: [], mqtt: [], managementMqtt: [], amqp: [] };
    let all;
    const done = new Promise((resolve) => (all = resolve));
    const note = (name, body) => {
      got[name].push(body.length);
      if (Object.values(got).every((sizes) => sizes.length === 2)) all();
    };

    const stomp = new StompJs.Client({ brokerURL: urls.stomp });
    await new Promise((resolve) => ((stomp.onConnect = resolve), stomp.activate()));
    await new Promise((resolve) => {
      stomp.watchForReceipt("subscribed", resolve);
      stomp.subscribe("/topic/news", (one) => note("stomp", one.binaryBody), { receipt: "subscribed" });
    });
    const devices = {};
    for (const [name, protocolVersion] of [["mqtt", 5], ["managementMqtt", 4]]) {
      devices[name] = await mqtt.connectAsync(urls[name], { protocolVersion, reconnectPeriod: 0 });
      devices[name].on("message", (_, body) => note(name, body));
      await devices[name].subscribeAsync("news", { qos: 1 });
    }
    const { AMQPWebSocketClient } = await import("/amqp.mjs");
    const channel = await (await new AMQPWebSocketClient(urls.amqp, "/", "guest", "guest").connect()).channel();
    const queue = await channel.queueDeclare("", { exclusive: true });
    await channel.queueBind(queue.name, "amq.topic", "news");
    await channel.basicConsume(queue.name, { noAck: true }, (one) => note("amqp", one.body));

    await devices.mqtt.publishAsync("news", "hello", { qos: 1 });
    await channel.basicPublish("amq.topic", "news", new Uint8Array(300000).fill(255), { deliveryMode: 2 });
    await done;
    return got;
  }, urls);
  for (const [name, sizes] of Object.entries(received)) deepEqual(sizes.sort(), [300000, 5], name);
});

await browser.close();
end();
