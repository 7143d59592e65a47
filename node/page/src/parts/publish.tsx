/** A message written by hand. */

import { type Json, path, post } from "../api";
import { readArguments } from "../arguments";
import { Field, Form } from "./basics";

/** Sends a request that publishes, and returns its outcome in words. */
export async function publish(address: string, body: Json): Promise<string> {
  return (await post<{ routed: boolean }>(address, body)).routed
    ? "At least one queue has it."
    : "No queue is bound that would take it: the message is gone.";
}

/** To an exchange, or through the default one to the queue `key`. */
export function PublishForm(props: {
  vhost: string;
  exchange: string;
  /** Without it the user writes one. */
  routingKey?: string;
  done?: () => void;
}) {
  return (
    <Form
      action="Publish"
      send={async (answers) => {
        const outcome = await publish(`/exchanges${path(props.vhost, props.exchange)}/publish`, {
          routing_key: props.routingKey ?? answers.key ?? "",
          payload: answers.body ?? "",
          payload_encoding: "string",
          properties: {
            delivery_mode: answers.mode === "transient" ? 1 : 2,
            headers: readArguments(answers.headers ?? ""),
            ...(answers.type ? { content_type: answers.type } : {}),
          },
        });
        props.done?.();
        return outcome;
      }}
    >
      <Field label="Message" name="body" rows={4} />
      {props.routingKey === undefined && <Field label="Routing key" name="key" />}
      <Field label="Headers" name="headers" rows={2} hint="One name=value a line" />
      <Field label="Content type" name="type" />
      <Field label="Delivery mode" name="mode" options={["persistent", "transient"]} />
    </Form>
  );
}
