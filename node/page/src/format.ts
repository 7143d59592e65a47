/** Figures as people read them. A missing figure is a dash, never NaN. */

import { writeJson } from "./json";

export const NONE = "–";

const whole = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });

export function count(value: number | null | undefined): string {
  return value == null || Number.isNaN(value) ? NONE : whole.format(value);
}

/** A figure of an answer that may have the mark `counts`. An estimate gets a tilde, and one of 0 proves nothing. */
export function figure(
  of: { counts?: string | undefined },
  value: number | null | undefined,
  show = count,
): string {
  if (!of.counts) return show(value);
  return value ? `~${show(value)}` : NONE;
}

export function rate(value: number | null | undefined): string {
  if (value == null || Number.isNaN(value)) return NONE;
  if (value === 0) return "0";
  return Math.abs(value) < 10 ? value.toFixed(1) : whole.format(value);
}

export function bytes(value: number | null | undefined): string {
  if (value == null || Number.isNaN(value)) return NONE;
  const units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];
  let unit = 0;
  let size = value;
  while (Math.abs(size) >= 1024 && unit < units.length - 1) {
    size /= 1024;
    unit++;
  }
  return `${unit === 0 || size >= 100 ? Math.round(size) : size.toFixed(1)} ${units[unit]}`;
}

export function duration(ms: number | null | undefined): string {
  if (ms == null || Number.isNaN(ms)) return NONE;
  if (ms >= 1000 && ms < 10_000) return `${(ms / 1000).toFixed(1)} s`;
  const seconds = Math.max(0, Math.floor(ms / 1000));
  const steps: [number, string][] = [
    [86400, "d"],
    [3600, "h"],
    [60, "min"],
    [1, "s"],
  ];
  const first = steps.findIndex(([size]) => seconds >= size);
  if (first < 0) return `${Math.round(ms)} ms`;
  const [size, unit] = steps[first] as [number, string];
  const next = steps[first + 1];
  const rest = next ? Math.floor((seconds % size) / next[0]) : 0;
  return `${Math.floor(seconds / size)} ${unit}${rest && next ? ` ${rest} ${next[1]}` : ""}`;
}

/** The time of day; with the date when it was not today. */
export function time(ms: number, now = Date.now()): string {
  const at = new Date(ms);
  const clock = at.toLocaleTimeString("en-GB");
  const day = at.toLocaleDateString("en-CA");
  return day === new Date(now).toLocaleDateString("en-CA") ? clock : `${day} ${clock}`;
}

/** An argument or header as one line of text. */
export function value(of: unknown): string {
  return typeof of === "string" ? of : writeJson(of);
}

export function table(of: Record<string, unknown> | undefined): string {
  return Object.entries(of ?? {})
    .map(([key, one]) => `${key}: ${value(one)}`)
    .join(", ");
}

/** A name with signs for what a browser would hide: blanks at its ends or in a row, line feeds and other control characters. */
export function visible(name = ""): string {
  return name
    .replace(/^ +| +$| {2,}/g, (blanks) => "␣".repeat(blanks.length))
    .replace(/[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}\u00a0\u200b\ufeff]/gu, (sign) => {
      const code = sign.charCodeAt(0);
      if (code < 0x20) return String.fromCharCode(0x2400 + code);
      return `\\u${code.toString(16).padStart(4, "0")}`;
    });
}

/** A sum is unknown when one of its parts is. */
export function total(parts: (number | undefined)[]): number | undefined {
  return parts.includes(undefined) ? undefined : parts.reduce<number>((all, one) => all + (one ?? 0), 0);
}
