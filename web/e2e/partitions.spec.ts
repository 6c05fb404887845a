import type { Page } from "@playwright/test";
import { type Cluster, expect, logIn, screenshots, test, unique, writable } from "./fixtures";

const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
const replicas = (page: Page) => page.getByRole("table", { name: "Partitions" }).locator(".cluster-inline a");
const leader = (page: Page) => page.getByRole("table", { name: "Partitions" }).getByRole("cell").nth(2);

/** Returns the nodes of a topic's only partition, and the node that is left. */
async function open(page: Page, cluster: Cluster, topic: string) {
  await page.goto(cluster.url(`/topics/${topic}/partitions`));
  await expect(replicas(page)).toHaveCount(2);
  const [first, second] = (await replicas(page).allTextContents()).map((text) => Number(text.match(/\d/)));
  return { first, second, free: 6 - first - second };
}

/** Submits the open dialog again whenever it reports a failure. */
function submitUntilClosed(page: Page, submit: string) {
  return expect(async () => {
    if (await button(page, submit).isVisible()) await button(page, submit).press("Enter", { timeout: 1000 });
    expect(await page.getByRole("dialog").count()).toBe(0);
  }).toPass();
}

test("a partition is moved, its preferred leader is elected, and both are in the changes", async ({ page, startCluster }) => {
  const cluster = await startCluster({ size: 3, settings: { ...writable, "auto.leader.rebalance.enable": "false" } });
  const topic = "orders";
  await cluster.createTopic(topic, { replicas: 2 });
  await cluster.produce(topic, [{ value: "kept" }]);
  const { first, second, free } = await open(page, cluster, topic);
  await button(page, `Move ${topic}-0`).click();
  await page.getByLabel("Replica 2").selectOption(`Node ${first}`);
  await expect(button(page, "Move partition")).toBeDisabled();
  await page.getByLabel("Replica 1").selectOption(`Node ${free}`);
  await expect(page.getByRole("dialog")).toContainText(`copied to node ${free}, and then deleted from node ${second}`);
  await expect(page.getByRole("dialog")).toContainText(new RegExp(`In the cluster \\S{22} at ${cluster.node(1).address}`));
  await screenshots(page, "partition-move");
  await button(page, "Move partition").click();
  await expect(replicas(page)).toHaveText([`Node ${free}`, `Node ${first}`]);
  await expect(button(page, `Elect ${topic}-0`)).toBeVisible();
  await screenshots(page, "partition-actions");

  await button(page, "Elect preferred leaders").click();
  await expect(button(page, "Elect")).toBeVisible();
  await screenshots(page, "partition-elect");
  // Another replica wins if the preferred one is slow to answer. The dialog then says so, and stays open.
  await submitUntilClosed(page, "Elect");
  await expect(leader(page)).toContainText(String(free));
  await page.goto(cluster.url("/changes"));
  await expect(page.getByRole("row", { name: new RegExp(`reassign.*${topic}`, "i") })).toContainText("chronik-console");
  await expect(page.getByRole("row", { name: new RegExp(`elect.*${topic}`, "i") }).first()).toContainText("chronik-console");
});

test("a move is stopped, and an offline partition gets a leader uncleanly", async ({ page, startCluster }) => {
  const cluster = await startCluster({ size: 3, settings: { ...writable, "auto.leader.rebalance.enable": "false" } });
  // The leader is the active controller too, so that nobody fences it when it fails.
  const nodes: { id: number; role: string }[] = JSON.parse(await cluster.chronik("node list --format json"));
  const controller = nodes.find(({ role }) => role === "leader")?.id ?? 0;
  const other = (controller % 3) + 1;
  await cluster.createTopic("orders", { assignment: [controller, other], settings: { "min.insync.replicas": "1" } });
  await cluster.produce("orders", [{ value: "kept" }]);
  const { first, second, free } = await open(page, cluster, "orders");
  await cluster.kill(second);
  await page.goto(cluster.url("/topics/orders/partitions", free));
  await expect(page.getByRole("cell", { name: "1 of 2" })).toBeVisible();
  await cluster.produce("orders", [{ value: "lost" }]);
  await cluster.kill(first);
  await expect(page.getByRole("link", { name: `Node ${first} (out of sync)` })).toBeVisible();
  await expect(leader(page)).toHaveText("None");

  await button(page, "Elect orders-0").click();
  await expect(button(page, "Elect and lose records")).toBeDisabled();
  await page.getByLabel("Type orders-0 to confirm").fill("orders-0");
  await screenshots(page, "partition-unclean");
  // This request waits for the quorum, and may reach the controller before the leader is fenced. The dialog must then stay open.
  await button(page, "Elect and lose records").click();
  await cluster.start(second);
  await submitUntilClosed(page, "Elect and lose records");
  await expect(leader(page)).toContainText(String(second));

  await cluster.createTopic("single", { replicas: 1 });
  await page.goto(cluster.url("/topics/single/partitions", free));
  await button(page, "Move single-0").click();
  await page.getByLabel("Replica 1").selectOption(`Node ${first}`); // it is down, so the move cannot end
  await button(page, "Move partition").click();
  await button(page, "Stop moving single-0").click();
  await button(page, "Stop the move").click();
  await expect(replicas(page)).toHaveCount(1);
});

test("moves and elections need ALTER on the cluster", async ({ page, secured }) => {
  const [topic, user] = [unique("guarded"), unique("reader")];
  await secured.createTopic(topic);
  await secured.createUser(user, "secret", `--operation read --topic ${topic}`);
  await page.goto(secured.url("/topics"));
  await logIn(page, user, "secret");
  await expect(page.getByRole("link", { name: topic })).toBeVisible();
  const place = { topic, partition: 0 };
  for (const [path, data] of Object.entries({
    "partition/move": { ...place, from: [1], to: [1] },
    "partitions/elect": { partitions: [place] },
  })) {
    const answer = await page.request.post(`${secured.node(1).url}console/api/${path}`, { data, headers: { "X-Chronik-Console": "1" } });
    expect(await answer.json()).toMatchObject({ status: 403, error: expect.stringContaining("ALTER on the cluster") });
  }
});
