import { isByteRate, isSize } from "../app/format";

const timeUnits = { ms: 1, s: 1e3, min: 6e4, h: 36e5, d: 864e5 };
const sizeUnits = { B: 1, KiB: 2 ** 10, MiB: 2 ** 20, GiB: 2 ** 30, TiB: 2 ** 40 };

function unitsOf(name: string): [string, number][] {
  if (name.endsWith(".ms")) return Object.entries(timeUnits);
  return isSize(name) || isByteRate(name) ? Object.entries(sizeUnits) : [];
}

/** Turns "7 d" or "1.5GiB" into the plain number. Anything else is left for the cluster to validate. */
export function withoutUnit(name: string, text: string): string {
  const [, amount, unit] = text.trim().match(/^(\d+(?:\.\d+)?) *([a-z]+)$/i) ?? [];
  const factor = unitsOf(name).find(([known]) => known.toLowerCase() === unit?.toLowerCase())?.[1];
  const plain = Math.round(Number(amount) * Number(factor));
  return Number.isSafeInteger(plain) ? String(plain) : text;
}

export function unitHint(name: string): string {
  const units = unitsOf(name).map(([unit]) => unit);
  return units.length > 0 ? `A unit may follow the number: ${units.join(", ")}.` : "";
}
