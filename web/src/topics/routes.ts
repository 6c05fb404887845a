import type { Route } from "../app/router";
import { TopicList } from "./TopicList";
import { GroupsTab, PartitionsTab, SettingsTab } from "./tabs";
import "./topics.css";

export const routes: Route[] = [
  { path: "/topics", page: TopicList },
  { path: "/topics/:topic/partitions", page: PartitionsTab },
  { path: "/topics/:topic/groups", page: GroupsTab },
  { path: "/topics/:topic/settings", page: SettingsTab },
];
