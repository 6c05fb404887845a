import type { ComponentChildren } from "preact";
import { useMemo } from "preact/hooks";
import { useQuery } from "../app/router";
import { decodeLine, type Format, FormatPicker, type Part, SchemaLink, useChoice } from "../formats";
import { Badge, Bytes, Text, Time, visible } from "../ui";
import type { Row } from "./api";
import { CellValue, ColumnPicker, useColumns } from "./Columns";
import { fromBase64 } from "./content";
import { Export } from "./Export";
import { SeveralSchemas } from "./SeveralSchemas";
import { permalink } from "./view";

type Props = { topic: string; rows: Row[]; status: ComponentChildren; empty: ComponentChildren };

/** Unlike ui's Table it has no pages and no sorting: the cluster decides on both. */
export function RecordTable({ topic, rows, status, empty }: Props) {
  const keys = useChoice(topic, "key").choice.format;
  const values = useChoice(topic, "value").choice.format;
  const columns = useColumns();
  const heading = (title: string) => (
    <th key={title} scope="col" class={`records-${title.toLowerCase()}`}>
      {title}
    </th>
  );
  return (
    <div class="table">
      <div class="row spread record-tools">
        <div class="row">
          {status}
          <ColumnPicker topic={topic} rows={rows} />
          <Export topic={topic} rows={rows} />
        </div>
        <FormatPicker topic={topic} />
      </div>
      <SeveralSchemas part="key" rows={rows} />
      <SeveralSchemas part="value" rows={rows} />
      {rows.length === 0 ? (
        <div class="empty">{empty}</div>
      ) : (
        <div class="table-scroll">
          <table class="records" aria-label="Records">
            <thead>
              <tr>
                {["Time", "Partition", "Offset", "Key"].map(heading)}
                {columns.map((path) => (
                  <th key={`field ${path}`} scope="col" class="records-field">
                    <Text value={path} />
                  </th>
                ))}
                {["Value", "Size"].map(heading)}
              </tr>
            </thead>
            <tbody>
              {rows.map((row) => (
                <RecordRow key={`${row.partition}-${row.offset}`} topic={topic} row={row} keys={keys} values={values} columns={columns} />
              ))}
            </tbody>
          </table>
        </div>
      )}
    </div>
  );
}

type RowProps = { topic: string; row: Row; keys: Format; values: Format; columns: string[] };

/** A row is decoded and drawn once, however often a tail or a search adds others. */
function RecordRow({ topic, row, keys, values, columns }: RowProps) {
  const [query, patch] = useQuery();
  const doubtful = row.transactional && query.get("uncommitted") === "1";
  return useMemo(() => {
    function open(event: MouseEvent) {
      const link = event.target instanceof HTMLAnchorElement ? event.target : null;
      const elsewhere = link && !link.closest(".records-offset");
      const selecting = !link && getSelection()?.type === "Range";
      if (event.ctrlKey || event.metaKey || event.shiftKey || selecting || elsewhere) return;
      event.preventDefault();
      patch({ record: `${row.partition}-${row.offset}` });
    }
    return (
      <tr onClick={open}>
        <td class="records-time">
          <Time ms={row.timestamp === -1 ? null : row.timestamp} />
        </td>
        <td class="records-partition">{row.partition}</td>
        <td class="records-offset">
          <a href={permalink(topic, row)} aria-label={`Partition ${row.partition}, offset ${row.offset}`}>
            {row.offset}
          </a>
        </td>
        <td class="records-key">{preview(topic, row, "key", keys)}</td>
        {columns.map((path, i) => (
          <td key={path} class="records-field" data-title={visible(path)}>
            <CellValue cell={row.cells?.[i]} />
          </td>
        ))}
        <td class="records-value">
          {doubtful && <Badge>In a transaction</Badge>} {preview(topic, row, "value", values)}
        </td>
        <td class="records-size">
          <Bytes n={row.key_size + row.value_size} />
        </td>
      </tr>
    );
  }, [topic, row, keys, values, columns, doubtful, patch]);
}

function preview(topic: string, row: Row, part: Part, chosen: Format) {
  const start = fromBase64(row[part]);
  const cut = (start?.length ?? 0) < row[`${part}_size`];
  const { format, text, problem, reading } = decodeLine(chosen, start, cut, row[`${part}_decoded`]);
  if (format === "null" || format === "empty") return <i class="muted">{format}</i>;
  return (
    <>
      {problem ? (
        <span title={visible(problem)}>
          <Badge tone="warn">Not decoded</Badge>
        </span>
      ) : (
        format === "hex" && <Badge>hex</Badge>
      )}{" "}
      <SchemaLink topic={topic} part={part} reading={reading} brief />{" "}
      {problem && reading && part === "value" && (
        <span class="muted">
          <Text value={problem} />{" "}
        </span>
      )}
      <code>
        <Text value={text} />
      </code>
    </>
  );
}
