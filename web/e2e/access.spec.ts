import type { Page } from "@playwright/test";
import { expect, hostile, logIn, screenshots, test, unique } from "./fixtures";

const click = (page: Page, name: string) => page.getByRole("button", { name, exact: true }).click();
const field = (page: Page, label: string) => page.getByRole("dialog").getByLabel(label, { exact: true });
const rowWith = (page: Page, text: string) => page.getByRole("row").filter({ hasText: text });

async function fill(page: Page, values: Record<string, string>) {
  for (const [label, value] of Object.entries(values)) await field(page, label).fill(value);
}

async function submit(page: Page, name: string) {
  await page.getByRole("dialog").getByRole("button", { name, exact: true }).click();
  await expect(page.getByRole("dialog")).toBeHidden();
}

test("a user from the page logs in, and writes while an ACL allows it", async ({ page, secured }) => {
  const [user, topic, dialog] = [unique("alice"), unique("orders"), page.getByRole("dialog")];
  const chronik = `CHRONIK_BROKERS= CHRONIK_PROFILES_FILE=${secured.dir}/${user} chronik`;
  const write = () => secured.shell(`echo hello | ${chronik} topic produce ${topic} --profile ${user}`);
  await secured.createTopic(topic);
  await page.goto(secured.url("/users"));
  await logIn(page);
  await expect(rowWith(page, "Super user")).toContainText("admin");
  await click(page, "Create user");
  await fill(page, { Name: "admin", Password: "first", "Password again": "first" });
  await click(page, "Create");
  await expect(dialog.getByRole("alert")).toContainText("exists already");
  await screenshots(page, "user-create");
  await fill(page, { Name: user });
  await submit(page, "Create");
  expect(await secured.shell(`echo first | ${chronik} profile create ${user} --from-init secure --user ${user}`)).toMatchObject({
    code: 0,
  });
  expect((await write()).stderr).toContain("AUTHORIZATION_FAILED");

  await rowWith(page, user).getByRole("link", { name: "0 ACLs" }).click();
  await click(page, "Add ACLs");
  await fill(page, { Topic: topic });
  const sentence = `User:${user} may write to topic ${topic}.`;
  await expect(dialog).toContainText(sentence);
  await screenshots(page, "acl-add");
  await submit(page, "Add");
  expect(await write()).toMatchObject({ code: 0 });
  await screenshots(page, "acls-of-user");

  await click(page, "Check a permission");
  await fill(page, { Topic: topic });
  await expect(dialog).toContainText("No. None of the resource's ACLs allows it.");
  await field(page, "Operation").selectOption("WRITE");
  await expect(dialog).toContainText(`Yes. An ACL allows it.${sentence}`);
  await screenshots(page, "acl-check");
  await submit(page, "Close");

  await rowWith(page, sentence).getByRole("button", { name: "Remove" }).click();
  await expect(dialog).toContainText("refused from then on");
  await submit(page, "Remove");
  expect((await write()).stderr).toContain("AUTHORIZATION_FAILED");

  await page.getByRole("link", { name: "Users", exact: true }).click();
  await rowWith(page, user).getByRole("button", { name: "New password" }).click();
  await fill(page, { Password: "second", "Password again": "second" });
  await submit(page, "Set password");
  expect((await write()).stderr).toContain("refuses the login");
  await screenshots(page, "users-some");
  await rowWith(page, user).getByRole("button", { name: "Delete" }).click();
  await submit(page, "Delete");
  await expect(rowWith(page, user)).toContainText("No SCRAM password–2 ACLs");
});

test("a member of a group has its ACLs until the list changes", async ({ page, secured }) => {
  const [user, group, topic] = [unique("member"), unique(hostile.markup), unique("ledger")];
  const dialog = page.getByRole("dialog");
  const groups = page.getByRole("region", { name: "Groups of users" });
  await secured.chronik(["acl", "create", "--principal", `Group:${group}`, "--operation", "read", "--topic", topic]);
  await page.goto(secured.url("/users"));
  await logIn(page);
  const row = groups.getByRole("row").filter({ hasText: group });
  await expect(row).toContainText("0 members1 ACL");
  await row.getByRole("button", { name: "Add member" }).click();
  const sentence = `Members of Group:${group} may read from topic ${topic}.`;
  await expect(dialog).toContainText(sentence);
  await fill(page, { Member: "Group:other" });
  await click(page, "Add");
  await expect(dialog.getByRole("alert")).toContainText("a member is one user");
  await fill(page, { Member: user });
  await submit(page, "Add");
  await expect(rowWith(page, user)).toContainText(group);
  await screenshots(page, "users-groups");

  await rowWith(page, user).getByRole("link", { name: "0 ACLs" }).click();
  await expect(rowWith(page, sentence)).toBeVisible();
  await click(page, "Check a permission");
  await fill(page, { Topic: topic });
  await expect(dialog).toContainText(`Yes. An ACL allows it.${sentence}User:${user} is in Group:${group} by the cluster's list.`);
  await screenshots(page, "acl-check-group");
  await submit(page, "Close");

  await page.getByRole("link", { name: "Users", exact: true }).click();
  await row.getByRole("button", { name: "Remove member" }).click();
  await submit(page, "Remove");
  await expect(row).toContainText("0 members");
  expect(await secured.chronik(`acl explain --principal ${user} --operation read --topic ${topic}`)).toContain("Denied");
});

test("an operator is warned before a lockout, and told which right is missing", async ({ page, secured }) => {
  const [user, name] = [unique("operator"), hostile.markup + hostile.path + hostile.percent];
  await secured.createUser(user, "secret", "--cluster --operation alter");
  await page.goto(secured.url("/settings"));
  await logIn(page, user, "secret");
  await expect(page.getByText("You need the permission DESCRIBE_CONFIGS on the cluster.")).toBeVisible();

  await page.getByRole("link", { name: "ACLs", exact: true }).click();
  await click(page, "Add ACLs");
  await field(page, "Permissions").selectOption("Consumer");
  await fill(page, { User: name, Topic: hostile.proto, Group: hostile.bidi, "From address": hostile.link });
  await expect(page.getByRole("dialog")).toContainText("This address matches no client.");
  await submit(page, "Add");
  await page.getByRole("link", { name: "Users", exact: true }).click();
  await rowWith(page, name).getByRole("link", { name: "3 ACLs" }).click();
  await expect(rowWith(page, "consume")).toContainText(
    `User:${name} may consume in group invoice\\u202efdp.exe\\u2066, from ${hostile.link}.`,
  );

  await page.goto(secured.url(`/acls?principal=User:${user}`));
  await rowWith(page, user).getByRole("button", { name: "Remove" }).click();
  await expect(page.getByRole("dialog")).toContainText("You lock yourself out");
  await submit(page, "Remove");
  await expect(page.getByText("You need the permission DESCRIBE on the cluster.")).toBeVisible();
});

test("without an authorizer the page says that everybody may do everything", async ({ page, cluster }) => {
  await page.goto(cluster.url("/acls"));
  await expect(page.getByText("Every client may do everything.")).toBeVisible();
  await expect(page.getByRole("region", { name: "The default" })).toContainText("allow.everyone.if.no.acl.found: false · Default");
});

test("a quota overrides a default until it is removed", async ({ page, cluster }) => {
  const [user, client, dialog] = [unique(hostile.markup), unique("importer"), page.getByRole("dialog")];
  await cluster.chronik(`quota set --default-user --client-id ${client} producer_byte_rate=1MiB`);
  await page.goto(cluster.url("/quotas"));
  await click(page, "Set quota");
  await field(page, "For client ids").selectOption("One client id");
  await fill(page, { User: user, "Client id": client, Limit: "0.5" });
  await expect(dialog.getByRole("alert")).toContainText("fractional");
  await fill(page, { Limit: "10 MiB" });
  await expect(dialog).toContainText(/Now1 MiB\/s.*Afterwards10 MiB\/s/);
  await screenshots(page, "quota-set");
  await submit(page, "Set");
  expect(await cluster.chronik(["quota", "list", "--user", user])).toContain("10485760");

  const card = page.getByRole("region", { name: "Which quotas apply?" });
  await card.getByLabel("User").fill(user);
  await card.getByLabel("Client id").fill(client);
  await expect(card).toContainText(`10 MiB/s, set for user ${user} with client id ${client}Overrides 1 MiB/s, set for each user`);
  await screenshots(page, "quotas-applying");

  await rowWith(page, user).getByRole("button", { name: "Remove" }).click();
  await expect(dialog).toContainText("Afterwards1 MiB/s");
  await submit(page, "Remove");
  expect(await cluster.chronik(["quota", "list", "--user", user])).not.toContain("10485760");
});
