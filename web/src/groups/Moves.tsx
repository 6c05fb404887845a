import { count, plural } from "../app/format";
import { Notice, Table, Text } from "../ui";
import type { Move, Preview } from "./api";
import { Problems, placeKey } from "./cells";
import { Undoable } from "./changing";

const hasNoTarget = (move: Move) => move.to === null || move.out_of_range;

function summaryOf(moves: Move[]): string {
  const moved = moves.filter((move) => move.from !== move.to);
  if (moved.length === 0) return "The group is at these offsets already.";
  const counted = moved.filter((move) => move.skipped !== null);
  const sum = (figure: "read_again" | "skipped") => counted.reduce((total, move) => total + (move[figure] ?? 0), 0);
  const where = `The offset changes in ${plural(moved.length, "partition")}.`;
  if (counted.length === 0) return where;
  const effect = `will read ${plural(sum("read_again"), "record")} again, and skip ${count(sum("skipped"))}.`;
  if (counted.length === moved.length) return `${where} The group ${effect}`;
  const why = moved.some(hasNoTarget) ? "an offset is missing or not in the log" : "it has no offset yet";
  return `${where} In ${count(counted.length)} of them, the group ${effect} In the rest, ${why}.`;
}

/** A preview, partition by partition. */
export function Moves({ preview: { moves, left_out, share } }: { preview: Preview }) {
  const lost = moves.filter(hasNoTarget).length;
  return (
    <>
      <p role="status">
        <strong>{summaryOf(moves)}</strong>
      </p>
      <Problems of={left_out} />
      {lost > 0 && (
        <Notice tone="warn">
          <p>
            In {plural(lost, "partition")} there will be no offset, or one that the log does not have. There {share && "share."}
            auto.offset.reset decides where the group starts.
          </p>
        </Notice>
      )}
      {share && (
        <Notice>
          A share group gets every record from the new start on, even one that it has acknowledged. An undo puts back only the start.
        </Notice>
      )}
      <Table<Move>
        id="moves"
        label="Preview"
        rows={moves}
        rowKey={placeKey}
        empty="No partition is chosen."
        columns={[
          { title: "Partition", cell: (m) => <Text value={placeKey(m)} />, sort: placeKey },
          { title: "From", numeric: true, minor: true, cell: (m) => m.from ?? "none" },
          { title: "To", numeric: true, cell: (m) => (m.out_of_range ? `${m.to} (not in the log)` : (m.to ?? "none")) },
          { title: "Read again", numeric: true, cell: (m) => count(m.read_again), sort: (m) => m.read_again },
          { title: "Skipped", numeric: true, cell: (m) => count(m.skipped), sort: (m) => m.skipped },
        ]}
      />
      <Undoable />
    </>
  );
}
