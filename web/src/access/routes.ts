import type { Route } from "../app/router";
import { AclsPage } from "./acls/AclsPage";
import { TopicAclsTab } from "./acls/TopicAcls";
import { QuotasPage } from "./quotas/QuotasPage";
import { UsersPage } from "./users/UsersPage";

export const routes: Route[] = [
  { path: "/users", page: UsersPage },
  { path: "/acls", page: AclsPage },
  { path: "/topics/:topic/acls", page: TopicAclsTab },
  { path: "/quotas", page: QuotasPage },
];
