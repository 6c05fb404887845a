import { utf8 } from "../formats/bytes";
import { fromText, latin1, unprintable } from "./content";

function octal(bytes: Iterable<number>): string {
  return Array.from(bytes, (byte) => `\\${byte.toString(8).padStart(3, "0")}`).join("");
}

/** A command that writes exactly these bytes, in any POSIX shell. */
export function printf(bytes: Uint8Array): string {
  const special = /^-|[%\\'!]/g;
  const ofByte = (char: string) => octal([char.charCodeAt(0)]);
  const ofText = (char: string) => octal(fromText(char));
  const format = utf8(bytes)?.replace(special, ofByte).replace(unprintable, ofText);
  return `printf '${
    format ??
    latin1(bytes)
      .replace(special, ofByte)
      .replace(/[^ -~]/g, ofByte)
  }'`;
}

/** Quotes an argument for any POSIX shell. Control characters become escapes, so that pasting them does nothing to a terminal. */
export function argument(value: string | Uint8Array): string {
  const bytes = typeof value === "string" ? fromText(value) : value;
  const text = utf8(bytes);
  if (text !== undefined && /^[\w@%+:,./-][\w@%+=:,./-]*$/.test(text)) return text;
  if (text !== undefined && text.search(unprintable) < 0) return `'${text.replaceAll("'", "'\\''")}'`;
  if (bytes.includes(0)) throw new Error("An argument of a command cannot hold a zero byte.");
  // $(…) drops the newlines at its end, so they follow it.
  const end = bytes.findLastIndex((byte) => byte !== 10) + 1;
  return `"$(${printf(bytes.subarray(0, end))})${"\n".repeat(bytes.length - end)}"`;
}

/** A command's arguments. A list is one flag with its value, and entries that are not lists are left out. */
export type Arguments = ((string | Uint8Array)[] | false | "" | undefined)[];

export function commandLine(args: Arguments): string {
  return args
    .flatMap((group) => group || [])
    .map(argument)
    .join(" ");
}
