// The decoder reads what protobufjs has written. These tests need no browser.

import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { expect, test } from "@playwright/test";
import protobuf from "protobufjs";
import { type Codec, decode } from "../src/formats/decode";
import { schemaOf } from "../src/formats/protobuf/protobuf";
import { expectSurvivesDamage, fromHex } from "./decoding";

const codecOf = (...texts: string[]): Codec => ({
  format: "protobuf",
  schema: schemaOf(texts.map((text, i) => ({ name: `${i}.proto`, text }))),
});
const read = (schema: string, hex: string) => decode(codecOf(schema), fromHex(hex));

function encode(schema: string, name: string, value: object) {
  const { root, imports = [] } = protobuf.parse(schema, { keepCase: true });
  const type = root.loadSync(imports).lookupType(name);
  return type.encode(type.fromObject(value)).finish();
}

const order = `syntax = "proto3"; package shop.v1;
  message Order {
    enum State { NEW = 0; SENT = 1; }
    message Line { string item_name = 1; Line next = 2; }
    State state = 1; repeated Line lines = 2; repeated sint32 packed = 3; repeated State loose = 4 [packed = false];
    map<string, .shop.v1.Order.Line> by_name = 5; map<int32, bool> flags = 6;
    oneof payment { string card = 7; uint32 cash = 8; }
    optional float weight = 9; repeated double prices = 10; repeated string tags = 11;
  }
  message Refund { v1.Order.State state = 1; }`;
const value = {
  state: "SENT",
  lines: [{ item_name: "Grüße 🧾", next: { item_name: "" } }, { item_name: "b" }],
  packed: [-1, 0, 300],
  loose: ["NEW", "SENT"],
  by_name: { '"': { item_name: "c" } },
  flags: { 0: false, "-7": true },
  cash: 0,
  weight: 0.1,
  prices: [1.5, -1e300],
  tags: ["", "{"],
};

test("Protobuf: nested messages, lists, maps, oneofs and enums", () => {
  expect(decode(codecOf(order), encode(order, "Order", value)).text).toBe(JSON.stringify(value));
});

test("Protobuf: integers keep all their bits", () => {
  for (const kind of ["int", "sint", "sfixed", "uint", "fixed"]) {
    for (const bits of [32n, 64n]) {
      const schema = `message M { repeated ${kind}${bits} n = 1; }`;
      const n = /^[uf]/.test(kind) ? [0n, 2n ** bits - 1n] : [-(2n ** (bits - 1n)), 2n ** (bits - 1n) - 1n];
      expect(decode(codecOf(schema), encode(schema, "M", { n: n.map(String) })).text).toBe(`{"n":[${n}]}`);
    }
  }
});

test("Protobuf: defaults, repeats and unknown fields", () => {
  expect(read(order, "").text).toBe('{"state":"NEW"}');
  expect(read(order, "0801 0809  3a0161 4005").text).toBe('{"state":9,"cash":5}');
  expect(read("message M { optional M m = 1; }", "0a021001 0a021802").text).toBe('{"m":{"#2":1,"#3":2}}');
  expect(decode(codecOf(), fromHex("0801 0802 120161 1d01020304")).text).toBe('{"#1":[1,2],"#2":"a","#3":"0x01020304"}');
});

test("Protobuf: proto2's groups and extensions, and editions", () => {
  const schema = `syntax = "proto2";
    message M { required bytes b = 1; optional int32 absent = 2 [default = 4]; repeated group G = 3 { optional int32 n = 4; } extensions 9 to 20; }
    extend M { optional bool more = 9; }`;
  const bytes = encode(schema, "M", { b: [255], g: [{ n: 1 }, {}], ".more": true });
  expect(decode(codecOf(schema), bytes).text).toBe('{"b":"0xff","g":[{"n":1},{}],"[more]":true}');
  expect(read('edition = "2023"; message M { int32 a = 1; int32 b = 2; }', "0800").text).toBe('{"a":0}');
});

test("Protobuf: well-known types", () => {
  const schema = `syntax = "proto3";
    ${["timestamp", "duration", "wrappers", "struct", "any"].map((name) => `import "google/protobuf/${name}.proto";`).join("")}
    message M {
      google.protobuf.Timestamp at = 1; repeated google.protobuf.Duration took = 2; google.protobuf.Int32Value n = 3;
      google.protobuf.Struct json = 4; google.protobuf.Any any = 5;
    }`;
  const bytes = encode(schema, "M", {
    at: { seconds: 1.7e9, nanos: 5e6 },
    took: [{ seconds: -1, nanos: -5e8 }, { seconds: 10 }],
    n: {},
    json: { fields: { a: { listValue: { values: [{ nullValue: 0 }, { stringValue: "b" }] } } } },
    any: { type_url: "types/M", value: encode(schema, "M", { n: { value: 3 } }) },
  });
  expect(JSON.parse(decode(codecOf(schema), bytes).text)).toEqual({
    at: "2023-11-14T22:13:20.005Z",
    took: ["-1.5s", "10s"],
    n: 0,
    json: { a: [null, "b"] },
    any: { type_url: "types/M", value: { n: 3 } },
  });
  expectSurvivesDamage(codecOf(schema), bytes);
});

test("Protobuf: Confluent's header names the message", () => {
  expect(read(order, "00 00000007 00 4001")).toMatchObject({ text: '{"state":"NEW","cash":1}', header: "Confluent header, schema id 7" });
  expect(read(order, "00 00000007 0202 4001").text).toBe('{"state":"NEW","#8":1}');
  expect(read(order, "00 00000007 040000 0a0161").text).toBe('{"item_name":"a"}');
  expect(read(order, "00 00000007 0208").problem).toContain("a message that the schema lacks");
});

test("Protobuf: imports are needed only for the types of fields", () => {
  const main = `syntax = "proto3"; import "a/0.proto"; import "validate/validate.proto";
    extend google.protobuf.FieldOptions { bool secret = 5000; }
    message M { a.Money price = 1 [(validate.rules).message = {required: true}]; }
    service S { rpc Get (M) returns (Elsewhere); }`;
  expect(decode(codecOf("package a; message Money { optional int32 cents = 1; }", main), fromHex("0a020805")).text).toBe(
    '{"price":{"cents":5}}',
  );
  expect(() => codecOf(main)).toThrow("a.Money is not defined");
  for (let length = 0; length < main.length; length += 3) expect(() => codecOf(main.slice(0, length))).toThrow();
});

test("Protobuf: bad schemas are explained", () => {
  expect(() => codecOf('syntax = "proto3";\nmessage M { int32 = 1; }')).toThrow(/0.proto: .*line 2/);
  expect(() => codecOf("message M {".repeat(2000))).toThrow("nested too deeply");
  expect(() => codecOf("message M {}".repeat(2))).toThrow("M is defined twice");
  expect(() => codecOf("message M { int32 a = 1; int32 b = 1; }")).toThrow("two fields with the number 1");
  expect(() => codecOf("message M { /* }")).toThrow('it ends where "}" is expected');
});

test("Protobuf: comments, options and unusual spellings", () => {
  const schema = `/* " */ syntax = 'proto2'; option go_package = "a//b;}"; // {
    message M {
      reserved 2 to 4; option (a).b = { c: [1, 2]; d { e: "]" } };;
      enum E { option allow_alias = true; A = -0x1 [deprecated = true]; B = -1; }
      optional . late
        .M.E message = 010 [default = A, (x) = { y: [] }];
    }
    package late;`;
  expect(read(schema, "40 ffffffffffffffffff01").text).toBe('{"message":"A"}');
});

test("Protobuf: descriptor.proto is read as protobufjs reads it", () => {
  const schema = readFileSync(createRequire(import.meta.url).resolve("protobufjs/google/protobuf/descriptor.proto"), "utf8");
  const set = { file: [{ name: "a", message_type: [{ field: [{ number: 1, type: "TYPE_SINT64", options: { packed: true } }] }] }] };
  expect(JSON.parse(decode(codecOf(schema), encode(schema, "FileDescriptorSet", set)).text)).toEqual(set);
});

test("Protobuf: bad and endless values end", () => {
  expect(read(order, "0a0161").problem).toContain("another type than the schema, in the field state");
  expect(read(order, "3a ffffffffffffff7f").problem).toContain("end too early");
  expect(read(order, "0b".repeat(9999)).problem).toContain("nested more than");
  expect(decode(codecOf(order), Buffer.alloc(10e6, 8)).partial).toBe(true);
  expectSurvivesDamage(codecOf(order), encode(order, "Order", value));
});
