/** One message with everything about it. */

import { useEffect, useState } from "preact/hooks";
import { type ApiError, get, path } from "../api";
import { editableLines, editsOf } from "../arguments";
import { otherHeaders } from "../dead_letters";
import { download } from "../download";
import { count, NONE, time, value } from "../format";
import { granted } from "../granted";
import type { Message } from "../model";
import { Facts, Field, Form, Trouble } from "../parts/basics";
import { Payload } from "../parts/payload";
import { publish } from "../parts/publish";
import type { Looked } from "../search_state";
import { DeathHistory } from "./dead_letters";

/** The payload bytes shown in the list. An opened message shows up to `IN_FULL`. */
export const FIRST_BYTES = 200;
const IN_FULL = 131_072;

/** The node copies the message. The request names only what the user has edited. */
function CopyForm({ address, message }: { address: string; message: Message }) {
  const { payload } = message;
  // Fields drop or change line ends.
  const key = message.routing_key.replace(/[\r\n]/g, "");
  const isEditable =
    message.payload_encoding === "string" &&
    !payload.includes("\r") &&
    new TextEncoder().encode(payload).length === message.payload_bytes;
  const headers = editableLines(message.properties.headers ?? {});
  return (
    <Form
      action="Publish"
      keep
      send={(answers) => {
        const { set, remove } = editsOf(headers, answers.headers ?? "");
        return publish(`${address}/publish`, {
          ...(answers.key !== key && { routing_key: answers.key ?? "" }),
          ...(isEditable && answers.body !== payload && { payload: answers.body ?? "" }),
          ...(set && { set_headers: set }),
          ...(remove && { remove_headers: remove }),
        });
      }}
    >
      {isEditable ? (
        <Field label="Message" name="body" rows={4} value={payload} />
      ) : (
        <p class="faint">The node copies the whole body, which cannot be edited here.</p>
      )}
      <Field label="Routing key" name="key" value={key} />
      <Field label="Headers" name="headers" rows={2} hint="One name=value a line" value={headers} />
    </Form>
  );
}

/** One message with everything about it. */
export function OpenedMessage(props: { address: string; vhost: string; message: Message; unacked: boolean }) {
  const { message } = props;
  const [whole, setWhole] = useState(message.payload_bytes <= FIRST_BYTES ? message : undefined);
  const [again, setAgain] = useState(false);
  const [failure, setFailure] = useState<ApiError>();
  useEffect(() => {
    if (whole) return;
    const query = new URLSearchParams({ from: message.id, limit: "1", truncate: String(IN_FULL) });
    if (props.unacked) query.set("state", "unacked");
    get<Looked>(`${props.address}/messages?${query}`).then(
      ({ messages: [one] }) => setWhole(one?.id === message.id ? one : message),
      () => setWhole(message),
    );
  }, []);
  if (!whole) return <p class="faint">…</p>;
  const { headers, ...properties } = whole.properties;
  const address = `${props.address}/messages${path(whole.id)}`;
  const save = () =>
    download(`${address}/body`, `message-${whole.id}`).then(() => setFailure(undefined), setFailure);
  return (
    <>
      <DeathHistory vhost={props.vhost} headers={headers} />
      <Facts
        of={[
          ["Exchange", whole.exchange || "(default exchange)"],
          ["Arrived", whole.arrived_at ? time(whole.arrived_at) : NONE],
          ["Delivered before", `${count(whole.delivery_count)} times`],
          ...Object.entries(properties).map(([name, one]): [string, string] => [
            name.replaceAll("_", " "),
            value(one),
          ]),
        ]}
      />
      {otherHeaders(headers).length > 0 && (
        <Facts of={otherHeaders(headers).map(([name, one]) => [`header ${name}`, value(one)])} />
      )}
      <Payload message={whole} />
      <p class="buttons">
        <button type="button" onClick={save}>
          Download
        </button>
        {granted("write", "exchange", props.vhost, whole.exchange || "amq.default") && (
          <button type="button" aria-expanded={again} onClick={() => setAgain(!again)}>
            Publish again…
          </button>
        )}
      </p>
      <Trouble error={failure} />
      {again && <CopyForm address={address} message={whole} />}
    </>
  );
}
