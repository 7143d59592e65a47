/** Builds every command that the page prints, so that it can be pasted into a shell whatever its names contain. */

/** Control characters, and those that change the direction of text. A terminal would obey them. */
const UNPRINTABLE = /[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/u;

const byteEscapes = (sign: string) =>
  [...new TextEncoder().encode(sign)].map((byte) => `\\x${byte.toString(16).padStart(2, "0")}`).join("");

function quoted(word: string): string {
  if (/^[\w@%+:,./-][\w@%+=:,./-]*$/.test(word)) return word;
  if (!UNPRINTABLE.test(word)) return `'${word.replaceAll("'", "'\\''")}'`;
  const signs = [...word].map((sign) =>
    UNPRINTABLE.test(sign) || /['\\!]/.test(sign) ? byteEscapes(sign) : sign,
  );
  return `$'${signs.join("")}'`;
}

/** `command` has the program, its command and its options. `names` are its operands, which must not be read as options. */
export function shell(command: string[], ...names: string[]): string {
  const separator = names.some((name) => name.startsWith("-")) ? ["--"] : [];
  return [...command, ...separator, ...names].map(quoted).join(" ");
}

/** A command of `rabbitmqctl` in a virtual host. */
export const ctlIn = (vhost: string, command: string, ...names: string[]) =>
  shell(["rabbitmqctl", command, "-p", vhost], ...names);
