import type { Acl, Quota, User, UserGroup } from "../api";

/** A name that has a SCRAM password, an ACL, a quota or a group, or that is a super user. */
export type Account = User & { superUser: boolean; acls: number; quotas: number; groups: string[] };

export function accountsOf(
  users: User[],
  superUsers: string[] = [],
  acls: Acl[] = [],
  quotas: Quota[] = [],
  groups: UserGroup[] = [],
): Account[] {
  const accounts = new Map<string, Account>();
  function named(name: string): Account {
    const account = accounts.get(name) ?? { name, mechanisms: [], superUser: false, acls: 0, quotas: 0, groups: [] };
    accounts.set(name, account);
    return account;
  }
  const among = (principals: string[]) =>
    principals.filter((p) => p.startsWith("User:") && p !== "User:*").map((p) => named(p.slice("User:".length)));

  for (const user of users) named(user.name).mechanisms = user.mechanisms;
  for (const account of among(superUsers)) account.superUser = true;
  for (const account of among(acls.map((acl) => acl.principal))) account.acls++;
  for (const group of groups) {
    for (const account of among(group.members)) {
      account.groups.push(group.name);
      account.superUser ||= superUsers.includes(`Group:${group.name}`);
    }
  }
  for (const part of quotas.flatMap((quota) => quota.entity)) {
    if (part.type === "user" && !part.default) named(part.name).quotas++;
  }
  return [...accounts.values()].sort((a, b) => a.name.localeCompare(b.name));
}
