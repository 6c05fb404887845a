import { useSession } from "../app/session";
import { commandLine } from "../records/shell";
import { Command } from "../ui";

export function NoTopics() {
  const { writable, bootstrap, security_protocol } = useSession();
  if (security_protocol !== "PLAINTEXT") {
    return <p>There are no topics that you may see. A topic is listed if you have the permission DESCRIBE on it.</p>;
  }
  return (
    <div class="stack no-topics">
      <h2>There are no topics yet</h2>
      <p>{writable ? "Choose “Create topic”, or run this in a terminal:" : "To create one, run this in a terminal:"}</p>
      <Command text={commandLine([["chronik", "topic", "create", "orders", "--bootstrap-servers", bootstrap]])} />
    </div>
  );
}
