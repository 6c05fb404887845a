import { Fragment } from "preact";
import { href } from "../app/router";
import { Amount } from "../ui";
import type { Layer, Origin } from "./api";

export const origins: Record<Origin, string> = {
  topic: "Set for this topic",
  group: "Set for this group",
  node: "Set for the node",
  cluster: "Set for the cluster",
  static: "Given at start",
  default: "Default",
};

/** Shows a layer's value in readable units. With `exact`, the plain number follows. */
export function Value({ layer, secret, exact }: { layer: Layer; secret?: boolean; exact?: boolean }) {
  const { name, value, origin } = layer;
  if (secret && origin !== "default") return <span class="muted">secret</span>;
  if (value === null && name === "min.insync.replicas") return <>a majority of the replicas</>;
  if (!value) return <span class="muted">{value === null ? "not set" : "empty"}</span>;
  return <Amount name={name} value={value} exact={exact} />;
}

export function Nodes({ ids }: { ids: number[] }) {
  return (
    <>
      {ids.length === 1 ? "Node" : "Nodes"}
      {ids.map((id, i) => (
        <Fragment key={id}>
          {i > 0 && ","} <a href={href(["settings"], { node: id })}>{id}</a>
        </Fragment>
      ))}
    </>
  );
}
