import { href, useQuery } from "../app/router";
import { Page } from "../ui";
import { SettingsTable } from "./SettingsTable";

export function SettingsPage() {
  const node = useQuery()[0].get("node");
  return (
    <Page title={node ? `Settings of node ${node}` : "Settings"} crumbs={node ? [{ label: "Settings", href: href(["settings"]) }] : []}>
      <p class="muted">
        A change here is for {node ? "this node only" : "all nodes"}. The first value found counts: set for the node, set for the cluster,
        given at start, default.
      </p>
      <SettingsTable key={node} kind={node ? "node" : "cluster"} name={node ?? ""} />
    </Page>
  );
}
