import { useState } from "preact/hooks";
import { messageOf } from "../app/api";
import { bytes } from "../app/format";
import { Button, Field, Icon, Notice, Text, visible } from "../ui";
import { type SchemaFile, schemaBytesMax } from "./api";

/** Decodes by a byte order mark, or else as UTF-8. The text ends with a NUL where the bytes stop being characters. */
function decode(content: Uint8Array): string {
  const mark = content.subarray(0, 2).join();
  const decoder = new TextDecoder(mark === "255,254" ? "utf-16le" : mark === "254,255" ? "utf-16be" : "utf-8", { fatal: true });
  let text = "";
  try {
    // Byte by byte, because the decoder does not say where it has failed.
    for (let i = 0; i < content.length; i++) text += decoder.decode(content.subarray(i, i + 1), { stream: true });
    return text + decoder.decode();
  } catch {
    return `${text}\0`;
  }
}

async function read(file: File): Promise<SchemaFile> {
  if (file.size > schemaBytesMax) throw new Error(`${file.name} is larger than ${bytes(schemaBytesMax)}, the limit for a schema.`);
  const text = decode(new Uint8Array(await file.arrayBuffer()));
  if (text.includes("\0")) {
    const line = text.slice(0, text.indexOf("\0")).split("\n").length;
    throw new Error(`${file.name} is not text in line ${line}. Choose an .avsc or a .proto file that is saved as UTF-8.`);
  }
  return { name: file.name, text };
}

/** Adds and removes files. A file replaces an earlier one of the same name. */
export function SchemaFiles({ files, onChange }: { files: SchemaFile[]; onChange: (files: SchemaFile[]) => void }) {
  const [problem, setProblem] = useState("");

  async function add(input: HTMLInputElement) {
    try {
      const added = await Promise.all(Array.from(input.files ?? [], read));
      onChange([...new Map([...files, ...added].map((file) => [file.name, file])).values()]);
      setProblem("");
    } catch (error) {
      setProblem(messageOf(error));
    }
    // Otherwise the same file could not be chosen again after an edit.
    input.value = "";
  }

  return (
    <>
      <Field label="Or add files" hint="Add the files that the schema refers to as well.">
        <input class="schema-upload" type="file" multiple onChange={(e) => add(e.currentTarget)} />
      </Field>
      {problem && <Notice tone="bad">{problem}</Notice>}
      {files.length > 0 && (
        <div class="row">
          {files.map((file) => (
            <Button
              key={file.name}
              aria-label={`Remove ${visible(file.name)}`}
              onClick={() => onChange(files.filter((other) => other !== file))}
            >
              <Text value={file.name} />
              <Icon name="close" />
            </Button>
          ))}
        </div>
      )}
    </>
  );
}
