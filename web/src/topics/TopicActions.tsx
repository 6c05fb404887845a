import { useState } from "preact/hooks";
import { Button } from "../ui";
import { AddPartitionsDialog } from "./AddPartitionsDialog";
import type { Topic } from "./api";
import { DeleteDialog } from "./DeleteDialog";

/** A dialog keeps the topic that it was opened for, even if another one takes its name meanwhile. */
export function TopicActions({ topic }: { topic?: Topic }) {
  const [growing, setGrowing] = useState<Topic | undefined>(undefined);
  const [deleting, setDeleting] = useState<Topic | undefined>(undefined);
  return (
    <>
      <Button changes disabled={!topic} onClick={() => setGrowing(topic)}>
        Add partitions
      </Button>
      <Button changes disabled={!topic} onClick={() => setDeleting(topic)}>
        Delete topic
      </Button>
      {growing && <AddPartitionsDialog topic={growing} onClose={() => setGrowing(undefined)} />}
      {deleting && <DeleteDialog topic={deleting} onClose={() => setDeleting(undefined)} />}
    </>
  );
}
