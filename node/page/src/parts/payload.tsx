/** A message's body as text: JSON is laid out, gzip is unpacked, and other bytes that are no text are shown as base64. */

import { useEffect, useState } from "preact/hooks";
import { bytes } from "../format";
import { gunzipText, isGzip, type Unpacked } from "../gzip";
import { laidOut, writeJson } from "../json";

interface Body {
  payload: string;
  payload_encoding: "string" | "base64";
  payload_bytes: number;
  properties?: unknown;
}

function useUnpacked(base64: string): Unpacked | undefined {
  const [done, setDone] = useState<{ of: string; unpacked: Unpacked | undefined }>();
  useEffect(() => {
    // A browser that cannot unpack shows the base64.
    if (isGzip(base64))
      gunzipText(base64).then(
        (unpacked) => setDone({ of: base64, unpacked }),
        () => undefined,
      );
  }, [base64]);
  return done?.of === base64 ? done.unpacked : undefined;
}

function Content(props: { message: Body; isRaw: boolean }) {
  const { payload, payload_encoding, payload_bytes } = props.message;
  const text = payload_encoding === "string";
  const unpacked = useUnpacked(text || props.isRaw ? "" : payload);
  if (unpacked)
    return (
      <>
        <pre>{laidOut(unpacked.text)}</pre>
        <p class="faint">
          This is {unpacked.whole ? "the content" : "only the beginning"} of a gzip body of{" "}
          {bytes(payload_bytes)}.
        </p>
      </>
    );
  const shown = text ? new TextEncoder().encode(payload).length : Math.floor((payload.length * 3) / 4);
  return (
    <>
      <pre>{text && !props.isRaw ? laidOut(payload) : payload}</pre>
      {!text && <p class="faint">These bytes are no text: they are shown as base64.</p>}
      {shown < payload_bytes && (
        <p class="faint">
          The first {bytes(shown)} of {bytes(payload_bytes)}.
        </p>
      )}
    </>
  );
}

/** The raw view shows the properties as JSON, and the body neither laid out nor unpacked. */
export function Payload({ message }: { message: Body }) {
  const [isRaw, setRaw] = useState(false);
  return (
    <>
      <label>
        <input type="checkbox" checked={isRaw} onChange={() => setRaw(!isRaw)} /> Raw
      </label>
      {isRaw && message.properties !== undefined && <pre>{writeJson(message.properties)}</pre>}
      <Content message={message} isRaw={isRaw} />
    </>
  );
}
