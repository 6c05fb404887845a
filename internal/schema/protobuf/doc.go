// Package protobuf parses, prints and compares Protobuf schemas, and checks, decodes and encodes their payloads.
//
// A schema is a .proto text in proto2, proto3 or edition 2023, or a FileDescriptorProto in base64. A descriptor is printed
// first, and then compiled like any text, so what is stored is known to compile. Beyond what protoc takes, a text may
// have what Confluent's serializers and converters write:
//
//   - A map as a repeated field and a nested message with "option map_entry = true".
//   - Options that nothing declares. They stay in the text, and mean nothing.
//   - The options of confluent/meta.proto without its import, and an import that is missing if no type needs it.
//   - Names that only protoc refuses: see lenient.go.
//
// A message's indexes count the messages that the text declares. Those that maps and groups imply come after them, also
// in the serialized form, so that clients that read the text and those that read the descriptor agree. A producer may have
// counted otherwise: see TypeOf.
//
// A payload may have fields that the schema does not know, and numbers that an enum does not name, as Protobuf's evolution
// depends on them. They must be well-formed. A known field must have its own wire type.
//
// Of protocompile, only the stages are imported: its root package builds descriptors when a program starts, and starts
// goroutines when it compiles.
package protobuf
