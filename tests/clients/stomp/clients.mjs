// stompit over TCP, and stompjs over WebSocket.
import { Client } from "@stomp/stompjs";
import stompit from "stompit";
import WebSocket from "ws";

import { Box, deepEqual, end, equal, test } from "../node/report.mjs";

await test("stompit: escaped headers, a transaction, a redelivery", async () => {
  const client = await new Promise((resolve, reject) =>
    stompit.connect({ host: "127.0.0.1", port: Number(process.env.STOMP_PORT), connectHeaders: { host: "/" } },
      (error, made) => (error ? reject(error) : resolve(made))));
  const box = new Box();
  const destination = "/queue/stompit";
  client.subscribe({ destination, ack: "client-individual" }, (error, message) =>
    message?.readString("utf-8", (_, body) => box.put({ message, body })));
  const transaction = client.begin();
  transaction.send({ destination, note: "a:b\nc" }).end("grüße");
  transaction.commit();
  const first = await box.next();
  deepEqual([first.body, first.message.headers.note], ["grüße", "a:b\nc"]);
  client.nack(first.message);
  const again = await box.next();
  equal(again.message.headers.redelivered, "true");
  client.ack(again.message);
  await new Promise((resolve, reject) => client.disconnect((error) => (error ? reject(error) : resolve())));
});

await test("stompjs: a topic with text and binary bodies, and a receipt", async () => {
  const box = new Box();
  const client = new Client({
    webSocketFactory: () =>
      new WebSocket(`ws://127.0.0.1:${process.env.WEB_STOMP_PORT}/ws`, ["v10.stomp", "v11.stomp", "v12.stomp"]),
    onConnect: (frame) => box.put(frame),
  });
  client.activate();
  equal((await box.next("CONNECTED")).headers.version, "1.2");
  client.watchForReceipt("subscribed", (frame) => box.put(frame));
  client.subscribe("/topic/stompjs.*", (message) => box.put(message), { receipt: "subscribed" });
  equal((await box.next("RECEIPT")).command, "RECEIPT");
  const bytes = Uint8Array.from([0, 255, 254, 0]);
  client.publish({ destination: "/topic/stompjs.text", body: "grüße" });
  client.publish({ destination: "/topic/stompjs.binary", binaryBody: bytes });
  equal((await box.next()).body, "grüße");
  deepEqual([...(await box.next()).binaryBody], [...bytes]);
  await client.deactivate();
});

end();
