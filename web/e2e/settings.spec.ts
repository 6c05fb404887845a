import type { Page } from "@playwright/test";
import { expect, hostile, screenshots, test, unique, writable } from "./fixtures";

const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
const rowOf = (page: Page, name: string) => page.getByRole("row").filter({ has: page.getByText(name, { exact: true }) });

async function edit(page: Page, name: string, value: string) {
  await page.getByRole("searchbox", { name: "Filter settings" }).fill(name);
  await button(page, `Edit ${name}`).click();
  await page.getByLabel("New value").fill(value);
}

async function submit(page: Page, name: string) {
  await button(page, name).click();
  await expect(page.getByRole("dialog")).toBeHidden();
}

test("a topic's setting is previewed, changed and reset", async ({ page, cluster }) => {
  const [topic, dialog] = [unique("orders"), page.getByRole("dialog")];
  await cluster.createTopic(topic);
  await page.goto(cluster.url(`/topics/${topic}/settings`));

  await edit(page, "retention.ms", hostile.script);
  await expect(dialog.getByRole("alert")).toContainText(`"${hostile.script}" is not a whole number`);
  await expect(button(page, "Apply")).toBeDisabled();
  await page.getByLabel("New value").fill("2h");
  await expect(dialog).toContainText(/7 d → 2 h.*deleted for good/);
  await screenshots(page, "setting-edit");
  expect(await cluster.chronik(`topic describe ${topic}`)).not.toContain("7200000");
  await submit(page, "Apply");
  await expect(page.getByRole("row").nth(1)).toContainText("2 h (7200000)Set for this topic");
  expect(await cluster.chronik(`topic describe ${topic}`)).toContain("7200000");

  await button(page, "Reset retention.ms").click();
  await expect(dialog).toContainText(/2 h → 7 d/);
  await submit(page, "Reset");
  expect(await cluster.chronik(`topic describe ${topic}`)).not.toContain("7200000");

  await edit(page, "min.insync.replicas", "5");
  await expect(dialog).toContainText("counts as that number");
  await submit(page, "Apply");
  await cluster.produce(topic, [{ value: "still accepted" }]);
});

test("a group's setting is held to the cluster's bounds", async ({ page, cluster }) => {
  const [topic, group] = [unique("orders"), unique(hostile.path)];
  await cluster.createTopic(topic);
  await cluster.commit(group, topic, [0]);
  await page.goto(cluster.url(`/groups/${encodeURIComponent(group)}/settings`));
  await edit(page, "consumer.session.timeout.ms", "1 h");
  await expect(page.getByRole("alert")).toContainText("group.consumer.max.session.timeout.ms");
  await page.getByLabel("New value").fill("50 s");
  await submit(page, "Apply");
  await expect(page.getByRole("row").nth(1)).toContainText("50 s (50000)Set for this group");
});

test("nodes that differ, secrets, restarts, and a node that hangs", async ({ page, startCluster }) => {
  const cluster = await startCluster({
    size: 3,
    settings: { ...writable, "log.retention.hours": "48", "delegation.token.secret.key": "never-shown" },
  });
  await page.goto(cluster.url("/settings?node=2"));
  await page.getByRole("searchbox", { name: "Filter settings" }).fill("unclean");
  await button(page, "Edit unclean.leader.election.enable").click();
  await page.getByLabel("New value").selectOption("true");
  await expect(page.getByRole("dialog")).toContainText("applies only while that node is the active controller");
  await submit(page, "Cancel");
  await edit(page, "log.retention.ms", "3d");
  await submit(page, "Apply");
  await cluster.settle();

  await page.getByLabel("Breadcrumb").getByRole("link").click();
  await expect(rowOf(page, "log.retention.ms")).toContainText("Nodes differ");
  await edit(page, "log.retention.ms", "1d");
  await expect(page.getByRole("dialog")).toContainText(/Nodes 1, 3: 2 d → 1 d.*Node 2: 3 d → 3 d.*deleted for good/);
  await submit(page, "Apply");
  expect(await cluster.chronik("cluster config get log.retention.ms")).toMatch(/86400000 \(1d\) +cluster.*259200000 \(3d\) +node/s);
  await page.getByRole("searchbox").clear();
  await expect(rowOf(page, "log.retention.ms")).toContainText("given at start (log.retention.hours)");
  await screenshots(page, "settings-differ");

  await expect(rowOf(page, "delegation.token.secret.key")).toContainText("secretGiven at start");
  await page.getByRole("searchbox").fill("num.io.threads");
  await expect(rowOf(page, "num.io.threads")).toContainText("No effect");
  await page.getByRole("searchbox").clear();
  await button(page, "How to change log.retention.hours").click();
  await expect(page.getByRole("dialog")).toContainText("CHRONIK_LOG_RETENTION_HOURS=");
  await screenshots(page, "setting-restart");

  await cluster.pause(3);
  await page.reload();
  await expect(page.getByText("3 did not answer")).toBeVisible();
  await expect(rowOf(page, "log.retention.ms")).toContainText("Set for the cluster");
});
