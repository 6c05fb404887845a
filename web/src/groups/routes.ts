import type { Route } from "../app/router";
import { GroupPage } from "./GroupPage";
import { GroupsPage } from "./GroupsPage";

export const routes: Route[] = [
  { path: "/groups", page: GroupsPage },
  { path: "/groups/:group", page: GroupPage },
  { path: "/groups/:group/:tab", page: GroupPage },
];
