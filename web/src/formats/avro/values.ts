import { utf8 } from "../bytes";
import type { Cursor } from "../cursor";
import type { Output } from "../output";
import { logicalBytes, logicalTime } from "./logical";
import type { Type } from "./types";

/** Reads one value in Avro's binary encoding, and writes it as JSON. */
export function writeValue(type: Type, from: Cursor, out: Output, depth: number) {
  out.step(depth);
  const inner = (type: Type): void => writeValue(type, from, out, depth + 1);
  switch (type.kind) {
    case "reference":
      return writeValue(type.target, from, out, depth);
    case "null":
      return out.write("null");
    case "boolean":
      return out.write(pick(["false", "true"], from.byte(), "a boolean has no value"));
    case "int":
    case "long": {
      const value = from.zigzag();
      if (type.kind === "int" && value !== BigInt.asIntN(32, value)) throw new Error("an int has more than 32 bits");
      const time = logicalTime(type, value);
      return time ? out.string(time) : out.write(String(value));
    }
    case "float":
      return out.float(from.view(4).getFloat32(0, true));
    case "double":
      return out.double(from.view(8).getFloat64(0, true));
    case "string":
      return out.string(readString(from));
    case "bytes":
    case "fixed": {
      const bytes = from.take(type.kind === "fixed" ? type.size : Number(from.zigzag()));
      const json = logicalBytes(type, bytes);
      return json ? out.write(json) : out.bytes(bytes);
    }
    case "enum":
      return out.string(pick(type.symbols, from.zigzag(), "the enum has no symbol"));
    case "union": {
      const chosen = pick(type.branches, from.zigzag(), "the union has no branch");
      const branch = chosen.kind === "reference" ? chosen.target : chosen;
      const optional = type.branches.length <= 2 && type.branches.some(({ kind }) => kind === "null");
      if (optional || branch.kind !== "record") return inner(branch);
      // Records of different types can have the same fields.
      out.write("{");
      out.member(branch.name, () => inner(branch));
      return out.write("}");
    }
    case "record":
      out.write("{");
      for (const field of type.fields) out.member(field.name, () => inner(field.type));
      return out.write("}");
    case "map":
      out.write("{");
      eachItem(from, () => out.member(readString(from), () => inner(type.of)));
      return out.write("}");
    case "array":
      out.write("[");
      eachItem(from, () => {
        out.item();
        inner(type.of);
      });
      return out.write("]");
  }
}

function pick<T>(items: T[], index: number | bigint, problem: string): T {
  const item = items[Number(index)];
  if (item === undefined) throw new Error(`${problem} ${index}`);
  return item;
}

function readString(from: Cursor): string {
  const text = utf8(from.take(Number(from.zigzag())));
  if (text === undefined) throw new Error("a string is not UTF-8");
  return text;
}

/** Items come in blocks, each after its count. A negative count is followed by the block's size. */
function eachItem(from: Cursor, read: () => void) {
  for (let count = Number(from.zigzag()); count !== 0; count = Number(from.zigzag())) {
    if (count < 0) from.zigzag();
    for (let i = 0; i < Math.abs(count); i++) read();
  }
}
