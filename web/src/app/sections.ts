import type { IconName } from "../ui/Icon";

type Section = { label: string; segment: string; icon: IconName };

/** The navigation, in blocks. A section holds every page whose path starts with its segment. */
export const sections: { title: string; items: Section[] }[] = [
  {
    title: "Cluster",
    items: [
      { label: "Overview", segment: "", icon: "overview" },
      { label: "Doctor", segment: "doctor", icon: "good" },
      { label: "Nodes", segment: "nodes", icon: "nodes" },
      { label: "Partitions", segment: "partitions", icon: "partitions" },
      { label: "Clients", segment: "clients", icon: "system" },
      { label: "Mirrors", segment: "mirrors", icon: "copy" },
      { label: "Changes", segment: "changes", icon: "clock" },
      { label: "Settings", segment: "settings", icon: "settings" },
    ],
  },
  {
    title: "Data",
    items: [
      { label: "Topics", segment: "topics", icon: "topics" },
      { label: "Schemas", segment: "schemas", icon: "schemas" },
      { label: "Groups", segment: "groups", icon: "groups" },
      { label: "Transactions", segment: "transactions", icon: "transactions" },
    ],
  },
  {
    title: "Access",
    items: [
      { label: "Users", segment: "users", icon: "user" },
      { label: "ACLs", segment: "acls", icon: "shield" },
      { label: "Quotas", segment: "quotas", icon: "gauge" },
    ],
  },
];
