import { shellWord } from "../app/format";
import { useSession } from "../app/session";
import { Command, Notice } from "../ui";
import type { Hold } from "./api";

function AbortCommand({ words }: { words: string[] }) {
  const { bootstrap, security_protocol } = useSession();
  return (
    <>
      <Command text={["chronik", "txn", "abort", "--brokers", bootstrap, ...words].map(shellWord).join(" ")} />
      {security_protocol !== "PLAINTEXT" && <p class="hint">The command takes TLS and your login from your chronik profile.</p>}
    </>
  );
}

export function AbortById({ id }: { id: string }) {
  return (
    <>
      <p>
        The coordinator aborts this transaction at its timeout, unless the producer ends it first. This command aborts it now, in all
        partitions. The producer is fenced, and has to start again.
      </p>
      <AbortCommand words={id.startsWith("-") ? ["--", id] : [id]} />
    </>
  );
}

export function AbortHanging({ hold }: { hold: Hold }) {
  return (
    <>
      <p>This command aborts the transaction in this partition. Consumers with read_committed then skip its records and go on.</p>
      <Notice tone="warn">
        A healthy transaction looks the same if ACLs hide its id from you. Run the command as a user who may describe all transactional ids:
        it then refuses to abort a healthy one.
      </Notice>
      <AbortCommand words={["--topic", hold.topic, "--partition", String(hold.partition), "--start-offset", String(hold.start_offset)]} />
    </>
  );
}
