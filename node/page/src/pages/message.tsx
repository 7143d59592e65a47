/** One message with everything about it. */

import { useEffect, useState } from "preact/hooks";
import { get } from "../api";
import { otherHeaders } from "../dead_letters";
import { count, NONE, time, value } from "../format";
import { granted } from "../granted";
import type { Message } from "../model";
import { Facts } from "../parts/basics";
import { Payload } from "../parts/payload";
import { PublishForm } from "../parts/publish";
import type { Looked } from "../search_state";
import { DeathHistory } from "./dead_letters";

/** The payload bytes shown in the list. An opened message is fetched in full. */
export const FIRST_BYTES = 200;
const IN_FULL = 131_072;

/** One message with everything about it. */
export function OpenedMessage(props: { address: string; vhost: string; message: Message; unacked: boolean }) {
  const { message } = props;
  const [whole, setWhole] = useState(message.payload_bytes <= FIRST_BYTES ? message : undefined);
  const [again, setAgain] = useState(false);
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
  const download = () => {
    const link = document.createElement("a");
    const text = whole.payload;
    const raw =
      whole.payload_encoding === "base64" ? Uint8Array.from(atob(text), (c) => c.charCodeAt(0)) : text;
    link.href = URL.createObjectURL(new Blob([raw]));
    link.download = `message-${whole.id}`;
    link.click();
    URL.revokeObjectURL(link.href);
  };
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
        <button type="button" onClick={download}>
          Download
        </button>
        {granted("write", "exchange", props.vhost, whole.exchange || "amq.default") && (
          <button type="button" aria-expanded={again} onClick={() => setAgain(!again)}>
            Publish again…
          </button>
        )}
      </p>
      {again && (
        <PublishForm
          vhost={props.vhost}
          exchange={whole.exchange || "amq.default"}
          draft={{ body: whole.payload, key: whole.routing_key, headers: headers ?? {}, properties }}
        />
      )}
    </>
  );
}
