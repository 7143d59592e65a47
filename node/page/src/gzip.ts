/** Unpacks a gzip body for display, up to a limit. */

export const UNPACKED_MAX = 256 * 1024;
/** A piece grows about a thousandfold at most, which bounds the work beyond the limit. */
const PIECE = 512;

export interface Unpacked {
  text: string;
  /** False if the text ends at the limit, or where the body was cut off or is damaged. */
  whole: boolean;
}

/** Whether the base64 text begins with the signature of gzip. */
export const isGzip = (base64: string): boolean => base64.startsWith("H4sI");

async function feed(stream: DecompressionStream, base64: string): Promise<void> {
  const packed = Uint8Array.from(atob(base64), (c) => c.charCodeAt(0));
  const writer = stream.writable.getWriter();
  for (let at = 0; at < packed.length; at += PIECE) await writer.write(packed.subarray(at, at + PIECE));
  await writer.close();
}

/** Returns undefined if the content is not UTF-8 text, or nothing of it can be unpacked. */
export async function gunzipText(base64: string): Promise<Unpacked | undefined> {
  const stream = new DecompressionStream("gzip");
  feed(stream, base64).catch(() => undefined); // The reader gets the same error.
  const reader = stream.readable.getReader();
  const decoder = new TextDecoder("utf-8", { fatal: true });
  let text = "";
  try {
    for (let room = UNPACKED_MAX; room >= 0; ) {
      const piece = await reader.read().catch(() => undefined);
      if (!piece) break;
      if (piece.done) return { text, whole: true };
      text += decoder.decode(piece.value.subarray(0, room), { stream: true });
      room -= piece.value.length;
    }
    return text === "" ? undefined : { text, whole: false };
  } catch {
    return undefined;
  } finally {
    reader.cancel().catch(() => undefined);
  }
}
