type Figure = number | null | undefined;

const unknown = "–";

/** Keeps one decimal where it matters: 0.4, 12.5, 125. */
function rounded(n: number): number {
  return Number(n.toFixed(Math.abs(n) < 100 ? 1 : 0));
}

function padded(n: number): string {
  return String(n).padStart(2, "0");
}

export function count(n: Figure): string {
  return n == null ? unknown : String(rounded(n)).replace(/\B(?=(\d{3})+$)/g, ",");
}

export function bytes(n: Figure): string {
  if (n == null) return unknown;
  let size = Math.round(n);
  for (const unit of ["B", "KiB", "MiB", "GiB", "TiB", "PiB"]) {
    if (Math.abs(rounded(size)) < 1024) return `${rounded(size)} ${unit}`;
    size /= 1024;
  }
  return `${rounded(size)} EiB`;
}

/** Formats a duration in its two largest units: "250 ms", "1.5 s", "3 min 20 s", "7 d". */
export function duration(ms: Figure): string {
  if (ms == null) return unknown;
  if (ms < 0) return `-${duration(-ms)}`;
  if (ms > 0 && ms < 1000) return `${rounded(ms)} ms`;
  if (ms < 10_000) return `${rounded(ms / 1000)} s`;
  const seconds = Math.round(ms / 1000);
  const amounts = [seconds / 86400, (seconds / 3600) % 24, (seconds / 60) % 60, seconds % 60].map(Math.floor);
  const first = amounts.findIndex((amount) => amount > 0);
  return ["d", "h", "min", "s"].flatMap((unit, i) => (i <= first + 1 && amounts[i] > 0 ? `${count(amounts[i])} ${unit}` : [])).join(" ");
}

const longMax = "9223372036854775807";

const timeSuffixes = Object.entries({ ".ms": 1, ".seconds": 1e3, ".minutes": 6e4, ".hours": 36e5 });

/** Numbers that stand for no amount, with the settings in which they do. The first match counts. */
const specialValues: [string, RegExp, string][] = [
  [longMax, /flush\./, "not in use"],
  [longMax, /./, "no limit"],
  ["2147483647", /^max\.connection|^group\.(consumer\.)?max\.size$/, "no limit"],
  ["-1", /retention\.|cold\.read\.|refill\.timeout\./, "no limit"],
  ["-1", /copy\.lag\./, "as the local retention"],
  ["-1", /^remote\.storage\.lag\./, "no restore points"],
  ["-1", /\.bytes$|\.per\.user$/, "automatic"],
  ["-2", /local\.retention\./, "as the retention"],
  ["0", /cold\.read\./, "automatic"],
];

export const isByteRate = (name: string) => /(bytes\.per\.second|throttled\.rate|_byte_rate)$/.test(name);
export const isSize = (name: string) => /\.(bytes|bytes\.per\.user|buffer\.size|receive\.size)$/.test(name);

/** Formats a value in the unit that its setting's or quota's name implies. Returns null if that would add nothing. */
export function withUnit(name: string, value: string): string | null {
  const special = specialValues.find(([number, names]) => number === value && names.test(name));
  if (special) return special[2];
  if (!/^\d+(\.\d+)?(e\+?\d+)?$/.test(value)) return null;
  const n = Number(value);
  const time = timeSuffixes.find(([suffix]) => name.endsWith(suffix));
  if (time) return duration(n * time[1]);
  if (isByteRate(name)) return `${bytes(n)}/s`;
  if (isSize(name)) return bytes(n);
  if (name === "request_percentage") return `${value}%`;
  return /[._]rate$/.test(name) ? `${value}/s` : null;
}

/** Formats as "2026-03-01 14:05:09" in the browser's time zone. A timestamp that is not a valid date is shown as a number. */
export function time(ms: Figure): string {
  if (ms == null) return unknown;
  const date = new Date(ms);
  if (Number.isNaN(date.getTime())) return String(ms);
  const day = [date.getFullYear(), date.getMonth() + 1, date.getDate()].map(padded).join("-");
  return `${day} ${[date.getHours(), date.getMinutes(), date.getSeconds()].map(padded).join(":")}`;
}

/** Says how long ago a time was. */
export function ago(ms: Figure): string {
  if (ms == null) return unknown;
  const age = Date.now() - ms;
  // The browser's clock may be a little behind the cluster's.
  if (age > -5000 && age < 1000) return "just now";
  const step = Math.abs(age) < 60_000 ? 1000 : 60_000;
  const span = duration(Math.floor(Math.abs(age) / step) * step);
  return age < 0 ? `in ${span}` : `${span} ago`;
}

/** Shows how a typed time was understood: "2026-03-01 13:05:09 UTC (7 d ago)". */
export function understood(ms: number): string {
  const utc: string | null = new Date(ms).toJSON();
  return utc ? `${utc.replace("T", " ").replace(/(\.000)?Z/, " UTC")} (${ago(ms)})` : unknown;
}

/** Returns "1 topic" or "1,200 topics". */
export function plural(n: Figure, word: string, words = `${word}s`): string {
  return `${count(n)} ${n === 1 ? word : words}`;
}
