import { useMemo, useState } from "preact/hooks";
import { get, useResource } from "../app/api";
import { plural } from "../app/format";
import { useQuery } from "../app/router";
import { usePasted } from "../formats";
import { Button, Field, Filter, FormDialog, Loaded, Text } from "../ui";
import { filtered } from "../ui/rows";
import type { Cell, FieldList, Row } from "./api";

/** The node has the same limit. */
const columnsMax = 12;
const sampledMax = 50;

/** Splits at the commas that are not in a quoted name. */
function split(text: string): string[] {
  const paths = text.match(/(?:"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|[^,])+/g) ?? [];
  return [...new Set(paths.map((path) => path.trim()).filter(Boolean))];
}

/** Returns the paths of the fields that the page's URL names as columns. */
export function useColumns(): string[] {
  const text = useQuery()[0].get("columns") ?? "";
  return useMemo(() => split(text), [text]);
}

/** Shows a field's value. Null and a missing field look different from any text. */
export function CellValue({ cell }: { cell?: Cell | null }) {
  if (!cell) return <span class="muted">–</span>;
  if (cell.text === (cell.string ? "" : "null")) return <i class="muted">{cell.text || "empty"}</i>;
  const text = <Text value={(cell.string ? cell.text : cell.text.replace(/[\t\r\n]\s*/g, " ")) + (cell.cut ? "…" : "")} />;
  return cell.string ? text : <code>{text}</code>;
}

/** Offers the fields of the rows that were listed at the click, even if a tail or a search goes on. */
export function ColumnPicker({ topic, rows }: { topic: string; rows: Row[] }) {
  const [sample, setSample] = useState<Row[] | null>(null);
  const step = Math.ceil(rows.length / sampledMax);
  return (
    <>
      <Button onClick={() => setSample(rows.filter((_, i) => i % step === 0))}>Columns</Button>
      {sample && <ColumnDialog topic={topic} sample={sample} onClose={() => setSample(null)} />}
    </>
  );
}

function ColumnDialog({ topic, sample, onClose }: { topic: string; sample: Row[]; onClose: () => void }) {
  const [, patch] = useQuery();
  const shown = useColumns();
  const [ticked, setTicked] = useState(shown);
  const [wanted, setWanted] = useState("");
  const [others, setOthers] = useState("");
  const places = sample.map((row) => `${row.partition}-${row.offset}`).join(",");
  const seen = useResource<FieldList>("records/fields", { topic, places }, undefined, usePasted(topic));
  const examples = new Map(seen.data?.fields.map((field) => [field.path, field.example]));
  const offered = [...shown.filter((path) => !examples.has(path)), ...examples.keys()];
  const chosen = [...new Set([...ticked, ...split(others)])];
  const toggle = (path: string) => setTicked(ticked.includes(path) ? ticked.filter((other) => other !== path) : [...ticked, path]);

  async function apply() {
    // The node checks what was typed, so that the list is not replaced by an error.
    if (others.trim()) await get("records/fields", { topic, column: chosen });
    patch({ columns: chosen.join(",") || null });
  }

  return (
    <FormDialog title="Columns" submit="Apply" local disabled={chosen.length > columnsMax} onSubmit={apply} onClose={onClose}>
      <p>Choose up to {columnsMax} fields to show as columns. A search or a live tail then starts again.</p>
      <Loaded of={seen}>
        {({ fields, full }) => (
          <p class="hint">
            {fields.length === 0
              ? "The listed records have no JSON fields."
              : `These are the ${full ? "first " : ""}fields of ${plural(sample.length, "listed record")}.`}
          </p>
        )}
      </Loaded>
      {offered.length > columnsMax && (
        <div class="row">
          <Filter label="Fields" value={wanted} onChange={setWanted} />
        </div>
      )}
      {offered.length > 0 && (
        <fieldset class="record-fields" aria-label="Fields">
          {filtered(offered, String, wanted).map((path) => (
            <div key={path}>
              <label>
                <input type="checkbox" checked={ticked.includes(path)} onChange={() => toggle(path)} />
                <code>
                  <Text value={path} />
                </code>
              </label>
              <span class="muted">
                <CellValue cell={examples.get(path)} />
              </span>
            </div>
          ))}
        </fieldset>
      )}
      <Field label="Other fields" hint="Written as in “Where”, with commas between them.">
        <input
          class="mono"
          autocapitalize="off"
          spellcheck={false}
          placeholder="items[0].sku, $key.region"
          value={others}
          onInput={(event) => setOthers(event.currentTarget.value)}
        />
      </Field>
      {chosen.length > columnsMax && <p role="alert">That is {chosen.length} columns. Remove some.</p>}
    </FormDialog>
  );
}
