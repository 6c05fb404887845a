import { useState } from "preact/hooks";
import { useResource } from "../app/api";
import { Button, type Column, Loaded, Notice, Table } from "../ui";
import type { Kind, Listing, Setting } from "./api";
import { ChangeDialog } from "./ChangeDialog";
import { DefaultCell, NameCell, ValueCell } from "./cells";
import { RestartDialog } from "./RestartDialog";
import { Nodes, origins } from "./Value";
import "./settings.css";

type Opened = { setting: Setting; reset: boolean };

function isSetBy(kind: Kind, { name, states }: Setting): boolean {
  return states.some((state) => state.layers.some((layer) => layer.origin === kind && layer.name === name));
}

/** Changed settings come first, and those without an effect last. */
function rank(kind: Kind, setting: Setting): number {
  const inForce = setting.states.map((state) => state.layers[0].origin);
  if (isSetBy(kind, setting)) return 0;
  if (inForce.includes("node") || inForce.includes("cluster")) return 1;
  // Per-node settings, such as the address, are expected to differ.
  const individual = setting.states.length > 2 && setting.states.every((state) => state.nodes.length === 1);
  if (inForce.includes("static") && !individual) return 2;
  if (setting.ignored) return 5;
  return setting.read_only ? 4 : 3;
}

function searchText({ name, states }: Setting): string {
  return [name, ...states.flatMap((state) => [state.value, origins[state.layers[0].origin]]), states.length > 1 ? "nodes differ" : ""].join(
    " ",
  );
}

export function SettingsTable({ kind, name = "" }: { kind: Kind; name?: string | number }) {
  const owner = { kind, name: String(name) };
  const listing = useResource<Listing>("settings", owner, 15_000);
  const [opened, setOpened] = useState<Opened>();
  const close = () => setOpened(undefined);
  const columns: Column<Setting>[] = [
    { title: "Setting", cell: (s) => <NameCell setting={s} />, sort: (s) => s.name },
    { title: "Value and origin", cell: (s) => <ValueCell setting={s} /> },
    { title: "Default", cell: (s) => <DefaultCell setting={s} />, minor: true },
    { title: "", cell: (s) => <Actions kind={kind} setting={s} onOpen={setOpened} /> },
  ];
  return (
    <div class="stack settings">
      <Loaded of={listing}>
        {({ settings, silent }) => (
          <>
            {silent.length > 0 && (
              <Notice tone="warn">
                <p>
                  <Nodes ids={silent} /> did not answer. The values there are unknown.
                </p>
              </Notice>
            )}
            <Table
              id="settings"
              label="Settings"
              rows={settings.toSorted((a, b) => rank(kind, a) - rank(kind, b))}
              rowKey={(s) => s.name}
              columns={columns}
              filter={searchText}
              empty="No settings are known."
            />
          </>
        )}
      </Loaded>
      {opened?.setting.read_only ? (
        <RestartDialog setting={opened.setting} onClose={close} />
      ) : (
        opened && <ChangeDialog owner={owner} {...opened} onClose={close} />
      )}
    </div>
  );
}

function Actions({ kind, setting, onOpen }: { kind: Kind; setting: Setting; onOpen: (opened: Opened) => void }) {
  const button = (label: string, reset: boolean) => (
    <Button changes={!setting.read_only} aria-label={`${label} ${setting.name}`} onClick={() => onOpen({ setting, reset })}>
      {label}
    </Button>
  );
  return (
    <div class="row">
      {isSetBy(kind, setting) && button("Reset", true)}
      {/* A preview has the value in its URL, so secrets are set on the command line. */}
      {setting.read_only ? button("How to change", false) : !setting.secret && button("Edit", false)}
    </div>
  );
}
