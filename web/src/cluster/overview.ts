import { useEffect } from "preact/hooks";
import { type Resource, useResource } from "../app/api";
import { knownNodes } from "../app/connection";
import { type Overview, refreshMs } from "./api";

/** Polls the overview, and remembers its nodes for the time when the console's own node does not answer. */
export function useOverview(): Resource<Overview> {
  const resource = useResource<Overview>("overview", {}, refreshMs);
  const nodes = resource.data?.nodes;
  useEffect(() => {
    if (nodes) knownNodes.set(nodes.map(({ id, address, state }) => ({ id, host: address.replace(/:\d+$/, ""), up: state === "up" })));
  }, [nodes]);
  return resource;
}

/** Whether most voters are gone, which is more than an election. The metadata cannot change then. */
export function hasLostQuorum({ findings, nodes }: Overview): boolean {
  const voters = nodes.filter(({ role }) => role !== "learner");
  const up = voters.filter(({ state }) => state === "up");
  return findings.some(({ kind }) => kind === "no_quorum") && 2 * up.length <= voters.length;
}
