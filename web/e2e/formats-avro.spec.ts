// The decoder reads what avsc has written. These tests need no browser.

import { expect, test } from "@playwright/test";
import avsc from "avsc";
import { schemaOf } from "../src/formats/avro/avro";
import { type Codec, decode } from "../src/formats/decode";
import { expectSurvivesDamage, fromHex } from "./decoding";

const codecOf = (...schemas: unknown[]): Codec => ({
  format: "avro",
  schema: schemaOf(schemas.map((schema) => ({ name: "a.avsc", text: JSON.stringify(schema) }))),
});
const encode = (schema: unknown, value: unknown) => avsc.Type.forSchema(schema as avsc.Schema).toBuffer(value);
const record = (name: string, fields: object) => ({
  type: "record",
  name,
  fields: Object.entries(fields).map(([name, type]) => ({ name, type })),
});

const order = record("shop.Order", {
  id: "long",
  count: "int",
  paid: "boolean",
  weight: "float",
  price: "double",
  note: ["null", "string"],
  state: { type: "enum", name: "State", symbols: ["NEW", "SENT"] },
  earlier: { type: "array", items: "State" },
  parts: { type: "map", values: "shop.Order" },
  by: [record("Card", { n: "int" }), record("Cash", { n: "int" })],
});
const part = {
  id: -5,
  count: -(2 ** 31),
  paid: false,
  weight: 0.1,
  price: 1e-300,
  note: null,
  state: "NEW",
  earlier: [],
  parts: {},
  by: { "shop.Card": { n: 1 } },
};
const value = {
  ...part,
  id: 2 ** 50,
  paid: true,
  note: 'Grüße "🧾"\n',
  earlier: ["SENT", "NEW"],
  parts: { a: part, b: part },
  by: { "shop.Cash": { n: 2 } },
};

test("Avro: named and recursive types", () => {
  expect(decode(codecOf(order), encode(order, value)).text).toBe(JSON.stringify(value));
});

test("Avro: logical types, bytes and special numbers", () => {
  const shows = (schema: unknown, value: unknown, json: string) => expect(decode(codecOf(schema), encode(schema, value)).text).toBe(json);
  const fixed = (size: number, logicalType?: string) => ({ type: "fixed", name: "F", size, logicalType });
  shows("bytes", fromHex("00ff"), '"0x00ff"');
  shows(fixed(1), fromHex("0a"), '"0x0a"');
  shows("double", Number.NaN, '"NaN"');
  shows("float", -0, "-0");
  shows("null", null, "null");
  shows({ type: "int", logicalType: "date" }, -1, '"1969-12-31"');
  shows({ type: "int", logicalType: "date" }, 2e9, "2000000000");
  shows({ type: "int", logicalType: "time-millis" }, 3_600_001, '"01:00:00.001"');
  shows({ type: "long", logicalType: "timestamp-micros" }, -1, '"1969-12-31T23:59:59.999999Z"');
  shows({ type: "long", logicalType: "timestamp-nanos" }, 1, '"1970-01-01T00:00:00.000000001Z"');
  shows({ type: "long", logicalType: "local-timestamp-millis" }, 1.7e12, '"2023-11-14T22:13:20"');
  shows({ type: "long", logicalType: "unheard-of" }, 7, "7");
  shows({ type: "bytes", logicalType: "decimal", precision: 4, scale: 2 }, fromHex("fb"), "-0.05");
  shows({ type: "bytes", logicalType: "decimal", scale: 1e9 }, fromHex("fb"), '"0xfb"');
  shows({ type: "bytes", logicalType: "big-decimal" }, fromHex("02 7b 02"), "12.3");
  shows(fixed(16, "uuid"), fromHex("00112233445566778899aabbccddeeff"), '"00112233-4455-6677-8899-aabbccddeeff"');
  shows(fixed(12, "duration"), fromHex("01000000 02000000 03000000"), '{"months":1,"days":2,"milliseconds":3}');
});

test("Avro: all 64 bits, and blocks with sizes", () => {
  const bytes = fromHex("01 14 feffffffffffffffff01  02 ffffffffffffffffff01  00");
  expect(decode(codecOf({ type: "array", items: "long" }), bytes).text).toBe("[9223372036854775807,-9223372036854775808]");
});

test("Avro: headers, and a value that only looks like one", () => {
  const behind = (header: string) => decode(codecOf(order), Buffer.concat([fromHex(header), encode(order, part)]));
  expect(behind("00 0000012c")).toEqual({ format: "avro", text: JSON.stringify(part), header: "Confluent header, schema id 300" });
  expect(behind("c301 0700000000000000").header).toBe("single-object header, schema fingerprint 7");
  const zeros = record("Zeros", { a: "int", b: "int", c: "string" });
  expect(decode(codecOf(zeros), encode(zeros, { a: 0, b: 0, c: "abc" }))).toEqual({ format: "avro", text: '{"a":0,"b":0,"c":"abc"}' });
});

test("Avro: the file that uses the others has the record's type", () => {
  const codec = codecOf(record("a.Inner", { n: "int" }), record("a.Outer", { inner: "Inner" }));
  expect(decode(codec, fromHex("02")).text).toBe('{"inner":{"n":1}}');
  expect(decode({ ...codec, type: "a.Inner" }, fromHex("02")).text).toBe('{"n":1}');
});

test("Avro: bad schemas are explained", () => {
  expect(() => schemaOf([{ name: "a.avsc", text: "{" }])).toThrow("a.avsc: it must be JSON");
  expect(() => schemaOf([{ name: "", text: "[".repeat(9999) + "]".repeat(9999) }])).toThrow("nested");
  expect(() => codecOf(record("A", { b: "constructor" }))).toThrow("constructor is not defined");
  expect(() => codecOf({ type: "record", name: "A", fields: [null] })).toThrow("each field of A");
  expect(() => codecOf({ type: "array" })).toThrow("missing");
  expect(() => codecOf(record("A", {}), record("A", { n: "int" }))).toThrow("two different definitions");
});

test("Avro: bad and endless values end", () => {
  const huge = fromHex("feffffffffffffff7f");
  expect(decode(codecOf({ type: "array", items: "null" }), huge).partial).toBe(true);
  expect(decode(codecOf(record("A", { s: "string" })), huge).problem).toContain("end too early, in the field s");
  expect(decode(codecOf(record("A", { a: "A" })), huge).problem).toContain("nested more than");
  expect(decode(codecOf("int"), fromHex("0202")).problem).toContain("bytes are left");
  expectSurvivesDamage(codecOf(order), encode(order, value));
});
