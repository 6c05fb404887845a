import { utf8 } from "../bytes";
import type { Cursor } from "../cursor";
import type { Output } from "../output";

/** The wire types, which the low three bits of a field's tag give. */
export const wire = { varint: 0, fixed64: 1, sized: 2, group: 3, groupEnd: 4, fixed32: 5 };

export type Scalar = { kind: "scalar"; wire: number; write(from: Cursor, out: Output): void };

const scalar = (wire: number, write: Scalar["write"]): Scalar => ({ kind: "scalar", wire, write });
const literal = (wire: number, read: (from: Cursor) => bigint | number | boolean) =>
  scalar(wire, (from, out) => out.write(String(read(from))));

/** proto2 allows any bytes in a string. */
function writeString(from: Cursor, out: Output): void {
  const bytes = from.take(from.left);
  const text = utf8(bytes);
  if (text === undefined) out.bytes(bytes);
  else out.string(text);
}

export const scalars = new Map([
  ["bool", literal(wire.varint, (from) => from.varint() !== 0n)],
  ["int32", literal(wire.varint, (from) => BigInt.asIntN(32, from.varint()))],
  ["int64", literal(wire.varint, (from) => BigInt.asIntN(64, from.varint()))],
  ["uint32", literal(wire.varint, (from) => BigInt.asUintN(32, from.varint()))],
  ["uint64", literal(wire.varint, (from) => from.varint())],
  ["sint32", literal(wire.varint, (from) => from.zigzag())],
  ["sint64", literal(wire.varint, (from) => from.zigzag())],
  ["fixed32", literal(wire.fixed32, (from) => from.view(4).getUint32(0, true))],
  ["sfixed32", literal(wire.fixed32, (from) => from.view(4).getInt32(0, true))],
  ["fixed64", literal(wire.fixed64, (from) => from.view(8).getBigUint64(0, true))],
  ["sfixed64", literal(wire.fixed64, (from) => from.view(8).getBigInt64(0, true))],
  ["float", scalar(wire.fixed32, (from, out) => out.float(from.view(4).getFloat32(0, true)))],
  ["double", scalar(wire.fixed64, (from, out) => out.double(from.view(8).getFloat64(0, true)))],
  ["bytes", scalar(wire.sized, (from, out) => out.bytes(from.take(from.left)))],
  ["string", scalar(wire.sized, writeString)],
]);
