import { parseFile, type SchemaFile } from "../schema";
import { type DeclaredField, type DeclaredMessage, ProtoFile } from "./parser";
import { type Scalar, scalars } from "./scalars";
import { wellKnown } from "./wellKnown";

export type Message = { kind: "message"; name: string; fields: Map<number, Field>; nested: Message[] };
type Enum = { kind: "enum"; names: Map<number, string> };

export type Field = {
  name: string;
  /** A map's type is a message of a key (1) and a value (2). */
  type: Scalar | Enum | Message;
  /** An implicit field is not sent while it has its default. */
  rule: "implicit" | "optional" | "repeated" | "map";
  oneof?: string;
};

export const newMessage = (name: string): Message => ({ kind: "message", name, fields: new Map(), nested: [] });

const baseName = (path: string) => path.split("/").pop();

/** The messages and enums of some .proto files, and of the well-known ones. */
export class Types {
  readonly named = new Map<string, Message | Enum>();
  /** The outermost messages of each file. Files that no other imports come first. */
  readonly files: Message[][];

  constructor(files: SchemaFile[]) {
    const parsed = files.map((file) => ({ name: file.name, proto: parseFile(file, (text) => new ProtoFile(text)) }));
    const imported = new Set(parsed.flatMap(({ proto }) => proto.imports).map(baseName));
    parsed.sort((a, b) => Number(imported.has(a.name)) - Number(imported.has(b.name)));
    const protos = [...parsed.map(({ proto }) => proto), new ProtoFile(wellKnown)];
    this.files = protos.map((proto) => this.declare(proto)).slice(0, -1);
    for (const proto of protos) for (const field of proto.fields) this.link(field, proto);
  }

  private declare(proto: ProtoFile): Message[] {
    const fullName = (name: string) => (proto.package + name).slice(1);
    for (const { name, names } of proto.enums) this.named.set(fullName(name), { kind: "enum", names });
    const add = ({ name, nested }: DeclaredMessage): Message => {
      const message = { ...newMessage(fullName(name)), nested: nested.map(add) };
      if (this.named.has(message.name) && proto.package !== ".google.protobuf") throw new Error(`${message.name} is defined twice`);
      this.named.set(message.name, message);
      return message;
    };
    return proto.messages.map(add);
  }

  private link(field: DeclaredField, proto: ProtoFile) {
    const { name, number, label, oneof, extended } = field;
    const scope = proto.package + field.scope;
    const owner = this.find(extended ?? scope, scope);
    if (owner?.kind !== "message") return; // It declares a custom option.
    const type = scalars.get(field.type) ?? this.find(field.type, scope);
    if (!type) throw new Error(`the type ${field.type} is not defined. Correct the name, or add the file that defines it`);
    if ((owner.fields.get(number)?.name ?? name) !== name) throw new Error(`${owner.name} has two fields with the number ${number}`);
    if (field.key) {
      const [entry, key] = [newMessage(""), scalars.get(field.key)];
      if (!key || /float|double|bytes/.test(field.key)) throw new Error(`the map ${name} cannot have keys of the type ${field.key}`);
      entry.fields.set(1, { name: "key", type: key, rule: "implicit" }).set(2, { name: "value", type, rule: "implicit" });
      owner.fields.set(number, { name, type: entry, rule: "map" });
      return;
    }
    const implicit = proto.syntax === "proto3" && !label && !oneof && !extended && type.kind !== "message";
    const rule = label === "repeated" ? label : implicit ? "implicit" : "optional";
    owner.fields.set(number, { name: extended ? `[${`${scope}.${name}`.slice(1)}]` : name, type, rule, oneof });
  }

  /** Looks a name up from the innermost scope outwards. */
  private find(name: string, scope: string): Message | Enum | undefined {
    if (name.startsWith(".")) return this.named.get(name.slice(1));
    const found = this.named.get(`${scope}.${name}`.slice(1));
    return found || !scope ? found : this.find(name, scope.slice(0, scope.lastIndexOf(".")));
  }
}
