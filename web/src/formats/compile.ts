import { type Schema, type SchemaFile, schemaBytesMax } from "./schema";

/** Loads a format's decoder, and parses schemas with it. Its errors are sentences for the screen. */
export async function compile(format: "avro" | "protobuf", files: SchemaFile[]): Promise<Schema> {
  if (files.reduce((sum, file) => sum + file.text.length, 0) > schemaBytesMax) {
    throw new Error(`The schema is larger than ${schemaBytesMax / 1024} KiB. Leave out what this topic does not use.`);
  }
  const decoder = await (format === "avro" ? import("./avro/avro") : import("./protobuf/protobuf")).catch(() => {
    throw new Error("The decoder could not be loaded. Reload the page.");
  });
  try {
    return decoder.schemaOf(files);
  } catch (error) {
    throw new Error(`The schema cannot be read: ${(error as Error).message.slice(0, 400)}.`);
  }
}
