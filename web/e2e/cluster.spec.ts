import { once } from "node:events";
import { connect } from "node:net";
import type { Page } from "@playwright/test";
import { busiest, pointsOf, ratesBetween } from "../src/cluster/rates";
import { type Cluster, expect, hostile, hostileTexts, hostileVisible, logIn, screenshots, test, unique } from "./fixtures";

const region = (page: Page, name: string) => page.getByRole("region", { name, exact: true });
const link = (page: Page, name: string | RegExp) => page.getByRole("main").getByRole("link", { name });
const rows = (page: Page, name: string) => page.getByRole("table", { name }).locator("tbody tr");
const finding = (page: Page, hasText: string) => region(page, "Health").locator(".cluster-list > li").filter({ hasText });

/** Reloads until the health summary has a text. That is faster than waiting for the page's own refresh. */
async function reloadUntil(page: Page, text: string) {
  await expect(async () => {
    await page.reload();
    expect(await region(page, "Health").textContent()).toContain(text);
  }).toPass();
}

/** Sends CreateTopics v2 to a chosen node, with a client id that the command line cannot set. */
async function createTopicAs(cluster: Cluster, node: number, clientId: string, topic: string) {
  const int = (size: number, n: number) => Buffer.from(n.toString(16).padStart(2 * size, "0"), "hex");
  const text = (value: string) => [int(2, Buffer.byteLength(value)), Buffer.from(value)];
  const header = [int(2, 19), int(2, 2), int(4, 1), ...text(clientId)];
  const oneReplica = [...text(topic), int(4, 1), int(2, 1), int(4, 0), int(4, 0)];
  const request = Buffer.concat([...header, int(4, 1), ...oneReplica, int(4, 30_000), int(1, 0)]);
  const [host, port] = cluster.node(node).address.split(":");
  const socket = connect(Number(port), host);
  socket.write(Buffer.concat([int(4, request.length), request]));
  await once(socket, "data");
  socket.destroy();
}

test("each number leads to what it counts, and a throttled move shows its progress", async ({ page, startCluster }) => {
  const cluster = await startCluster({ size: 3 });
  await cluster.createTopic("orders", { partitions: 3, replicas: 2 });
  for (const partition of [0, 1, 2]) await cluster.produce("orders", Array(7).fill({ value: "paid", partition }));
  await page.goto(cluster.url("/"));
  await expect(region(page, "Health")).toContainText("The cluster is healthy.");

  const ofNode2 = (column: number) => rows(page, "Nodes").nth(1).getByRole("cell").nth(column).getByRole("link");
  for (const [number, count] of [
    [link(page, /^Partitions/), 3],
    [link(page, /^Out of sync/), 0],
    [link(page, /^Offline/), 0],
    [ofNode2(3), 1],
    [ofNode2(4), 2],
    [ofNode2(5), 0],
  ] as const) {
    await expect(number).toContainText(String(count));
    await number.click();
    await expect(page.getByText(new RegExp(`^${count} partitions?$`))).toBeVisible();
    await expect(rows(page, "Partitions")).toHaveCount(count);
    if (count === 3) {
      const cells = ["orders", "0", "In sync", /Node \d/, /Node \d.*Node \d/, "2 of 2", "0", "7", /^[1-9]\d* B$/, "0", /Move$/];
      await expect(rows(page, "Partitions").first().getByRole("cell")).toHaveText(cells);
    }
    await page.goBack();
  }
  await link(page, "Topics 1").click();
  await expect(rows(page, "Topics")).toHaveText([/orders/]);
  await page.goBack();
  await link(page, "Nodes up 3 of 3").click();
  await expect(page.getByRole("heading", { level: 1 })).toHaveText("Nodes");
  await link(page, "Node 2").click();
  await expect(region(page, "About")).toContainText(cluster.node(2).address.split(":")[1]);
  await expect(region(page, "About")).toContainText(/Journal.*B written/);
  await expect(rows(page, "Disks").getByRole("cell")).toHaveText([/node2/, /^[1-9].*B$/, /iB$/, /free$/]);
  await screenshots(page, "cluster-node");
  await link(page, "Settings").click();
  await expect(page.getByText("broker.session.timeout.ms", { exact: true })).toBeVisible();

  await page.goto(cluster.url("/"));
  await expect(region(page, "Busiest topics")).toContainText("No topic is being written or read.");
  await cluster.createTopic("clicks", { partitions: 3, replicas: 1 });
  await cluster.fill("clicks", 90_000);
  await expect(rows(page, "Busiest topics")).toHaveText([/^clicks[1-9].*iB\/s0 B\/s$/]);
  await expect(region(page, "Throughput").getByRole("img")).toHaveAccessibleName(/In: .* highest [\d.]+ [KM]iB\/s\. Out/);

  // Just one partition moves: the command would hold a second one back even without the throttle.
  const balancing = cluster.tryChronik("cluster balance --empty 3 --topics clicks --replication-factor 1 --sample 0 --throttle 1024");
  await expect(region(page, "Reassignments")).toContainText(/clicks-\d from node 3 to node \d since .*% of/);
  await expect(region(page, "Health")).toContainText("The cluster is healthy.");
  await screenshots(page, "cluster-moving");
  await link(page, /being reassigned$/).click();
  await expect(
    rows(page, "Partitions")
      .filter({ hasText: /on node \d/ })
      .first(),
  ).toContainText(/Reassigning.*new.*3 \(leaving/);
  await cluster.chronik("cluster balance --end-throttle");
  expect(await balancing).toMatchObject({ code: 0 });
  await page.goBack();
  await expect(region(page, "Reassignments")).toContainText("No partition is being reassigned");
});

test("a cordoned node is marked", async ({ page, startCluster }) => {
  const cluster = await startCluster({ size: 1 });
  await cluster.chronik("node cordon 1 --yes");
  await page.goto(cluster.url("/"));
  await expect(rows(page, "Nodes")).toContainText("Cordoned");
  await page.goto(cluster.url("/nodes/1"));
  await expect(region(page, "About")).toContainText("until it is uncordoned");
});

test("nodes hang, die and come back while one looks", async ({ page, startCluster }) => {
  const cluster = await startCluster({ size: 3 });
  await cluster.createTopic("orders", { partitions: 3 });
  await cluster.createTopic("clicks", { partitions: 3, replicas: 1 });
  const health = region(page, "Health");
  const since = (text: string) => finding(page, text).locator("time");
  await page.goto(cluster.url("/"));
  await link(page, /^Active controller Node/).click();
  await expect(region(page, "About")).toContainText("Active controller");
  const controller = Number(page.url().at(-1));
  const [own, other] = [1, 2, 3].filter((id) => id !== controller);

  await test.step("a node hangs", async () => {
    await cluster.pause(other);
    await page.goto(cluster.url("/", own));
    await expect(health).toContainText(`Node ${other} does not answer`);
    await expect(rows(page, "Nodes").nth(controller - 1)).toContainText("free");
    await cluster.resume(other);
    await reloadUntil(page, "The cluster is healthy.");
  });

  await test.step("a node dies, and a page that is opened later knows when", async () => {
    const before = Date.now();
    await cluster.kill(other);
    await expect(finding(page, "")).toHaveText([
      new RegExp(
        `^Node ${other} is down.*2 of its 3 voters.*1 partition is unavailable.*clicks-.*3 partitions .* still served.*Start node`,
      ),
    ]);
    await expect(health).not.toContainText("systemctl");
    await expect(region(page, "Elections")).toContainText(`Node ${other} went down`);
    await screenshots(page, "cluster-down");
    await cluster.settle();
    const opened = Date.now();
    await page.goto(cluster.url("/", controller));
    const time = Date.parse((await since(`Node ${other} is down`).getAttribute("datetime")) ?? "");
    expect(time).toBeGreaterThanOrEqual(before);
    expect(time).toBeLessThanOrEqual(opened);
    await page.getByRole("navigation").getByRole("link", { name: "Doctor" }).click();
    await expect(region(page, "Critical")).toContainText(
      new RegExp(`Node ${other}: down.*1 partition is unavailable.*Start node ${other}`),
    );
    await expect(region(page, "Not checked")).toContainText(`Node ${other}: not reached`);
    await screenshots(page, "doctor-down");
    await page.goBack();
    await link(page, "1 partition had an election").click();
    await expect(rows(page, "Partitions")).toHaveText([/orders.*Newly elected/]);
    await page.getByRole("combobox", { name: "State" }).selectOption("Out of sync");
    await expect(rows(page, "Partitions")).toHaveText(Array(4).fill(new RegExp(`since .*${other} .out of sync`)));
    await screenshots(page, "cluster-partitions");
  });

  await test.step("the quorum is lost", async () => {
    await cluster.kill(controller);
    await page.goto(cluster.url("/", own));
    await reloadUntil(page, "The metadata quorum has no leader");
    await reloadUntil(page, "Producing and consuming have stopped.");
    await expect(link(page, "Nodes up 1 of 3")).toBeVisible();
    await expect(finding(page, "")).toHaveCount(1);
    await expect(link(page, /^Offline [1-9]/)).toBeVisible();
    await expect(region(page, "Nodes")).toContainText(/No leader is replaced.*Leaders \(last known\)/);
    await expect(region(page, "Elections")).toContainText(new RegExp(`until most voters are back.*History.*Node ${other} went down`));
    await screenshots(page, "cluster-no-quorum");
    await page.getByRole("navigation").getByRole("link", { name: "Doctor" }).click();
    await expect(region(page, "Critical")).toContainText("the metadata quorum is lost");
    await page.goBack();
    await expect(link(page, "Nodes up 1 of 3")).toBeVisible();
  });

  await test.step("the console's own node dies, and all come back", async () => {
    await cluster.kill(own);
    await expect(health).toContainText("The state of the cluster is unknown.");
    await expect(rows(page, "Nodes")).toHaveCount(3);
    const others = [controller, other].sort().map((id) => `node ${id} on localhost (was not up)`);
    await expect(page.getByRole("alert")).toContainText([`another node: ${others.join(", ")}.`]);
    await page.getByRole("navigation").getByRole("link", { name: "Nodes" }).click();
    await expect(page.getByText("This cannot be loaded until")).toBeVisible();
    await expect(page.getByRole("alert")).toHaveCount(1);
    await expect(page.getByRole("main")).not.toContainText("data below");
    await screenshots(page, "cluster-outage");
    await page.goBack();
    await Promise.all([1, 2, 3].map((id) => cluster.start(id)));
    await expect(health).toContainText("The cluster is healthy.");
  });
});

test("changes of all nodes are merged, and hostile texts stay text", async ({ page, cluster }) => {
  const topic = unique("changed");
  for (const [i, id] of hostileTexts.entries()) await createTopicAs(cluster, 1 + (i % 3), id, `${topic}.${i}`);
  await cluster.settle();
  const group = `${topic}${hostile.markup}${hostile.script}`;
  await cluster.commit(group, `${topic}.0`, [0]);
  await cluster.chronik(["group", "delete", "--yes", group]);

  await page.goto(cluster.url("/"));
  await expect(rows(page, "Changes").first()).toContainText(group);
  await link(page, "All changes").click();
  await page.getByRole("searchbox", { name: "Filter changes" }).fill(topic);
  await expect(rows(page, "Changes")).toHaveCount(hostileTexts.length + 1);
  for (const id of hostileVisible) {
    const i = hostileTexts.indexOf(id);
    const row = rows(page, "Changes").filter({ hasText: `${topic}.${i} ` });
    await expect(row.getByRole("cell")).toContainText([`client ${id} from`, `Node ${1 + (i % 3)}`]);
  }
  await expect(page.getByText("invoice\\u202efdp.exe")).toBeVisible();
  await screenshots(page, "cluster-changes");
  await link(page, `${topic}.0`).click();
  await expect(page.getByRole("heading", { level: 1 })).toHaveText(`${topic}.0`);
});

test("a person with few rights sees their topics, and which right is missing", async ({ page, secured }) => {
  const [user, open] = [unique("reader"), unique("open")];
  await secured.createTopic([open, unique("closed")]);
  await secured.createUser(user, "reader-secret", `--consumer --topic ${open} --group ${user}`);
  await page.goto(secured.url("/"));
  await logIn(page, user, "reader-secret");
  await expect(page.getByText("DESCRIBE on the cluster to see the active controller")).toBeVisible();
  await expect(region(page, "Health").locator("h2, p")).toHaveText([/No fault was found/, /lack of rights: .*DESCRIBE on the cluster/]);
  await expect(page.locator("main .tone-warn")).toHaveCount(0);
  await screenshots(page, "overview-few-rights");
  await link(page, "Partitions 1").click();
  await expect(rows(page, "Partitions")).toContainText([open]);
  await page.getByRole("link", { name: "Changes" }).click();
  await expect(page.getByText("DESCRIBE on the cluster to see changes")).toBeVisible();
});

test("a restart or a missing answer makes no spike in the rates", () => {
  const answer = (node: number, time: number, started: number, bytes_in: number) => {
    const total = { records_in: 0, bytes_in, bytes_out: 0 };
    return { node, time, started, total, topics: [{ topic: hostile.proto, ...total }] };
  };
  const before = [answer(1, 1000, 1, 100), answer(2, 1000, 1, 100)];
  const rates = ratesBetween(before, [answer(1, 3000, 1, 300), answer(2, 3000, 2000, 5000), answer(3, 3000, 1, 5000)]);
  expect(busiest([...rates.values()])).toEqual([{ topic: hostile.proto, records_in: 0, bytes_in: 100, bytes_out: 0 }]);
});

test("the chart opens with the traffic from before, and topics and partitions are counted alike", async ({ page, startCluster }) => {
  const cluster = await startCluster({ settings: { "offsets.topic.num.partitions": "5" } });
  await cluster.createTopic("orders", { partitions: 2 });
  await Promise.all([cluster.fill("orders", 50_000), cluster.commit("billing", "orders", [0])]);
  await page.goto(cluster.url("/"));
  await expect(link(page, "Topics 2 including 1 internal")).toBeVisible();
  await expect(link(page, "Partitions 7 including 5 internal")).toBeVisible();
  const chart = region(page, "Throughput").getByRole("img");
  await expect(async () => {
    await page.reload(); // until the history has a point
    await expect(chart).toHaveAccessibleName(/In: .* highest [\d.]+ [KM]iB\/s\. Out/, { timeout: 2000 });
  }).toPass();
});

test("histories line up, although clocks differ and a node is younger or has no history", () => {
  const at = (time: number, bytes_in: number) => ({ time, total: { records_in: 0, bytes_in, bytes_out: 0 } });
  const nodes = [
    { node: 1, started: 0, topics: [], ...at(25_000, 300), history: [at(0, 0), at(10_000, 100), at(20_000, 300)] },
    { node: 2, started: 0, topics: [], ...at(912_000, 70), history: [at(900_000, 0), at(910_000, 70)] },
    { node: 3, started: 0, topics: [], ...at(25_000, 5000) },
  ];
  const shown = pointsOf(nodes, 100_000, 60_000).map((point) => [point.time, ...Array.from(point.nodes.values(), (n) => n.bytes_in)]);
  expect(shown).toEqual([
    [80_000, 10],
    [90_000, 20, 7],
  ]);
});
