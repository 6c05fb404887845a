// protobufjs only parses here. It generates code to resolve a field or to decode a message, which
// the content security policy forbids.

import protobuf from "protobufjs";
import { nameMax, parseFile, type SchemaFile } from "../schema";
import { type Scalar, scalars } from "./scalars";

export type Message = { kind: "message"; name: string; fields: Map<number, Field>; nested: Message[] };
type Enum = { kind: "enum"; names: Record<number, string> };

export type Field = {
  name: string;
  /** A map's type is a message of a key (1) and a value (2). */
  type: Scalar | Enum | Message;
  /** An implicit field is not sent while it has its default. */
  rule: "implicit" | "optional" | "repeated" | "map";
  oneof?: string;
};

/** The parser's time grows with the square of the number of fields in a message. */
const declarationsMax = 5000;
const wellKnown = ["any", "duration", "empty", "field_mask", "struct", "timestamp", "wrappers"];

export const newMessage = (name: string): Message => ({ kind: "message", name, fields: new Map(), nested: [] });

const baseName = (path: string) => path.split("/").pop();

/** The messages and enums of some .proto files, and of the well-known ones. */
export class Types {
  readonly named = new Map<string, Message | Enum>();
  /** The outermost messages of each file. Files that no other imports come first. */
  readonly files: Message[][];
  private readonly fields: { field: protobuf.FieldBase; implicit: boolean }[] = [];

  constructor(files: SchemaFile[]) {
    if (files.flatMap(({ text }) => text.match(/[={]/g) ?? []).length > declarationsMax) {
      throw new Error(`it has more than ${declarationsMax} declarations. Leave out what this topic does not use`);
    }
    for (const name of wellKnown)
      this.collect(new protobuf.Root().addJSON(protobuf.common.get(`google/protobuf/${name}.proto`)?.nested ?? {}), true);
    const parsed = files.map((file) => ({ ...file, ...parseFile(file, (text) => protobuf.parse(text, { keepCase: true })) }));
    const imported = new Set(parsed.flatMap((file) => file.imports ?? []).map(baseName));
    parsed.sort((a, b) => Number(imported.has(a.name)) - Number(imported.has(b.name)));
    this.files = parsed.map(({ root, text }) => this.collect(root, /^[\uFEFF \t]*syntax\s*=\s*["']proto3/m.test(text)));
    for (const { field, implicit } of this.fields) this.link(field, implicit);
  }

  private collect(scope: protobuf.NamespaceBase, proto3: boolean): Message[] {
    return scope.nestedArray.flatMap((item) => {
      const name = item.fullName.slice(1);
      if (name.length > nameMax) throw new Error(`a name has more than ${nameMax} characters`);
      if (item instanceof protobuf.Type) {
        const message = { ...newMessage(name), nested: this.collect(item, proto3) };
        this.named.set(name, message);
        for (const field of item.fieldsArray) {
          if (!field.declaringField) this.fields.push({ field, implicit: proto3 && !field.partOf });
        }
        return [message];
      }
      if (item instanceof protobuf.Enum) this.named.set(name, { kind: "enum", names: item.valuesById });
      if (item instanceof protobuf.Field) this.fields.push({ field: item, implicit: false });
      return item instanceof protobuf.Namespace ? this.collect(item, proto3) : [];
    });
  }

  private link(field: protobuf.FieldBase, implicit: boolean): void {
    const scope = field.parent?.fullName ?? "";
    const owner = this.find(field.extend ?? scope, scope);
    if (owner?.kind !== "message") return; // It declares a custom option.
    const type = scalars.get(field.type) ?? this.find(field.type, scope);
    if (!type) throw new Error(`the type ${field.type} is not defined. Correct the name, or add the file that defines it`);
    if (field instanceof protobuf.MapField) {
      const entry = newMessage("");
      entry.fields.set(1, { name: "key", type: scalars.get(field.keyType) as Scalar, rule: "implicit" });
      entry.fields.set(2, { name: "value", type, rule: "implicit" });
      owner.fields.set(field.id, { name: field.name, type: entry, rule: "map" });
      return;
    }
    const rule = field.repeated ? "repeated" : implicit && type.kind !== "message" ? "implicit" : "optional";
    owner.fields.set(field.id, { name: field.extend ? `[${field.fullName.slice(1)}]` : field.name, type, rule, oneof: field.partOf?.name });
  }

  /** Looks a name up from the innermost scope outwards. */
  private find(name: string, scope: string): Message | Enum | undefined {
    if (name.startsWith(".")) return this.named.get(name.slice(1));
    const found = this.named.get(`${scope}.${name}`.slice(1));
    return found || !scope ? found : this.find(name, scope.slice(0, scope.lastIndexOf(".")));
  }
}
