import { href, useQuery } from "../app/router";
import { Page } from "../ui";
import { SettingsTable } from "./SettingsTable";

export function SettingsPage() {
  const node = useQuery()[0].get("node");
  return (
    <Page title={node ? `Settings of node ${node}` : "Settings"} crumbs={node ? [{ label: "Settings", href: href(["settings"]) }] : []}>
      <p class="muted">
        A change here is for {node ? "this node only" : "all nodes"}. A value for a node overrides one for the cluster, which overrides one
        given at start.
      </p>
      <SettingsTable key={node} kind={node ? "node" : "cluster"} name={node ?? ""} />
    </Page>
  );
}
