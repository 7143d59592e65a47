/** Fetches messages as a client would, which marks them as redelivered or removes them. */

import { useState } from "preact/hooks";
import { post } from "../api";
import { bytes, count, table } from "../format";
import type { GotMessage } from "../model";
import { Field, Form } from "../parts/basics";
import { Payload } from "../parts/payload";

export function GetMessages(props: { address: string; done: () => void }) {
  const [found, setFound] = useState<GotMessage[]>();
  return (
    <>
      <p class="faint">
        This delivers messages: they are marked as redelivered, or taken out if you choose so.
      </p>
      <Form
        action="Get messages"
        keep
        send={async (answers) => {
          const messages = await post<GotMessage[]>(`${props.address}/get`, {
            count: Number(answers.count),
            ackmode: answers.ackmode ?? "ack_requeue_true",
            encoding: "auto",
            truncate: 50_000,
          });
          setFound(messages);
          props.done();
          return messages.length ? `${count(messages.length)} shown.` : "No message is ready.";
        }}
      >
        <Field label="How many" name="count" type="number" value="10" required />
        <Field
          label="Afterwards"
          name="ackmode"
          options={[
            ["ack_requeue_true", "put them back"],
            ["ack_requeue_false", "take them out"],
          ]}
        />
      </Form>
      {found?.map((message, at) => (
        <details key={`${message.routing_key} ${at}`} open={at === 0}>
          <summary>
            {message.exchange || "(default exchange)"} → {message.routing_key}, {bytes(message.payload_bytes)}
            {message.redelivered ? ", redelivered" : ""}
          </summary>
          <p>{table(message.properties)}</p>
          <Payload message={message} />
        </details>
      ))}
    </>
  );
}
