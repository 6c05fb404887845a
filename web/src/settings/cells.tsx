import { Badge } from "../ui";
import type { Layer, Setting, State } from "./api";
import { Nodes, origins, Value } from "./Value";

type Props = { setting: Setting };

export function NameCell({ setting }: Props) {
  return (
    <>
      <div class="row">
        <code>{setting.name}</code>
        {setting.states.length > 1 && <Badge>Nodes differ</Badge>}
        {setting.read_only && <Badge>Read at start</Badge>}
        {setting.ignored && <Badge>No effect</Badge>}
      </div>
      <p class="hint">{setting.doc}</p>
    </>
  );
}

export function ValueCell({ setting }: Props) {
  return (
    <>
      {setting.states.map((state) => (
        <InForce key={state.nodes[0]} setting={setting} state={state} />
      ))}
    </>
  );
}

function InForce({ setting: { name, secret, states }, state: { nodes, value, layers } }: Props & { state: State }) {
  const [first] = layers;
  const source = (layer: Layer) => origins[layer.origin] + (layer.name === name ? "" : ` (${layer.name})`);
  return (
    <div class="setting-state">
      <p class={first.origin === "default" ? undefined : "setting-changed"}>
        {value === null ? <Value layer={first} secret={secret} /> : <Value layer={{ ...first, name, value }} exact />}
      </p>
      <p class="hint">
        {states.length > 1 && (
          <>
            <Nodes ids={nodes} /> ·{" "}
          </>
        )}
        {first.origin === "default" ? origins.default : source(first)}
      </p>
      {layers.slice(1, -1).map((layer) => (
        <p key={source(layer)} class="hint">
          Overrides <Value layer={layer} secret={secret} />, {source(layer).toLowerCase()}
        </p>
      ))}
    </div>
  );
}

export function DefaultCell({ setting }: Props) {
  const { layers } = setting.states[0];
  return <Value layer={layers[layers.length - 1]} />;
}
