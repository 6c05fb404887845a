import type { Layer, Remarks } from "../settings/api";

export const refreshMs = 15_000;

export type User = { name: string; mechanisms: string[] };

/** A group that ACLs can name, with the members that the cluster lists, such as User:alice. */
export type UserGroup = { name: string; members: string[] };

export type Acl = { type: string; name: string; pattern: string; principal: string; host: string; operation: string; permission: string };
/** `warning` says why the ACL can never match. */
export type ListedAcl = Acl & { warning?: string };
export type AclList = { enforced: boolean; acls: ListedAcl[] };
export type AclChange = Acl & { remove?: boolean; role?: string; with?: string };
export type AclEffect = Remarks & { acls: Acl[] };
export type Decision = { allowed: boolean; reason: string; by: Acl[]; notes: string[] };

/** The broker settings that affect authorization. `settings` is empty if the user may not see them. */
export type Policy = {
  settings: (Layer & { nodes: number[] })[];
  caveat: string;
  super_users: string[];
  open: boolean;
  reads_claims: boolean;
};

export type EntityPart = { type: "user" | "client-id" | "ip"; name: string; default: boolean };
export type Quota = { entity: EntityPart[]; name: string; value: number };
export type QuotaEffect = { before: Quota | null; after: Quota | null; shadowed: boolean };
