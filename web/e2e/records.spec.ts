import type { Locator, Page } from "@playwright/test";
import { type Cluster, expect, filledKey, hostile, hostileTexts, logIn, type NewRecord, screenshots, test, unique } from "./fixtures";

type Scope = Page | Locator;

const button = (scope: Scope, name: string) => scope.getByRole("button", { name, exact: true });
const field = (scope: Scope, name: string) => scope.getByLabel(name, { exact: true });
const keys = (page: Page) => page.getByRole("table", { name: "Records" }).locator("tbody td:nth-child(4)");
const main = (page: Page) => page.getByRole("main");

const start = Math.floor(Date.now() / 60_000) * 60_000 - 3_600_000;
const orders = Array.from({ length: 120 }, (_, i) => ({
  key: `order-${i}`,
  value: JSON.stringify({ id: i, status: i % 2 ? "paid" : "open", customer: `customer-${i % 7}`, items: [{ sku: "A-17", price: 19.9 }] }),
  headers: [["source", i % 40 ? "web" : "phone"]] as [string, string][],
  timestamp: start + 1000 * i,
  partition: i % 3,
}));
const orderKeys = orders.map((order) => order.key);

async function topicWith(cluster: Cluster, records: NewRecord[], partitions = 3) {
  const topic = unique("orders");
  await cluster.createTopic(topic, { partitions });
  if (records.length > 0) await cluster.produce(topic, records, { compression: "zstd" });
  return topic;
}

/** What the topic holds, without offsets and times. */
async function stored(cluster: Cluster, topic: string) {
  const lines = await cluster.chronik(["topic", "consume", "-e", "--format", "json", "--", topic]);
  return lines
    .trim()
    .split("\n")
    .map((line) => ({ ...JSON.parse(line), offset: 0, timestamp: 0 }));
}

/** Copies a command, and runs what the clipboard then holds. */
async function run(page: Page, cluster: Cluster, title: string, suffix = "") {
  await page.evaluate(() => navigator.clipboard.writeText(""));
  await button(page.getByRole("group", { name: title }), "Copy").click();
  const copied = () => page.evaluate(() => navigator.clipboard.readText());
  await expect.poll(copied).not.toBe("");
  const { stdout, stderr, code } = await cluster.shell((await copied()) + suffix);
  expect(code, stderr).toBe(0);
  return stdout;
}

test.use({ permissions: ["clipboard-read", "clipboard-write"], timezoneId: "UTC" });

test("pages go from the newest, the oldest, an offset and a time", async ({ page, cluster }) => {
  await page.goto(cluster.url(`/topics/${await topicWith(cluster, orders)}`));
  await expect(keys(page)).toHaveText(orderKeys.slice(70).reverse());
  await button(page, "Older").click();
  await page.reload();
  await expect(keys(page)).toHaveText(orderKeys.slice(20, 70).reverse());
  await button(page, "Older").click();
  await expect(keys(page)).toHaveText(orderKeys.slice(0, 20).reverse());
  await expect(button(page, "Older")).toBeDisabled();
  await screenshots(page, "records");
  await button(page, "Newer").click();
  await expect(keys(page).first()).toHaveText("order-69");

  await field(page, "Start from").selectOption("Oldest");
  await expect(keys(page)).toHaveText(orderKeys.slice(0, 50));
  await field(page, "Start from").selectOption("A time");
  await field(page, "Time").fill(new Date(orders[117].timestamp).toISOString().slice(0, 19));
  await button(page, "Show").click();
  await expect(keys(page)).toHaveText(orderKeys.slice(117));
  await expect(main(page)).toContainText(`Records from ${new Date(orders[117].timestamp).toJSON().slice(0, 19).replace("T", " ")} UTC`);
  await screenshots(page, "records-from-time");
  await page.getByText("Copy as a command").click();
  for (const tool of ["chronik", "kcat"]) {
    await button(page, tool).click();
    expect(await run(page, cluster, "Read these records", " | sort")).toBe(
      orders
        .slice(117)
        .map((order) => `${order.value}\n`)
        .join(""),
    );
  }
  await field(page, "Start from").selectOption("An offset");
  await field(page, "Offset").fill("38");
  await field(page, "Partition").fill("1");
  await page.keyboard.press("Enter");
  await expect(keys(page)).toHaveText(["order-115", "order-118"]);

  await page.getByRole("link", { name: "Partition 1, offset 39" }).click();
  await expect(page.getByRole("region", { name: "Headers" })).toContainText(/source\s*web/);
  await screenshots(page, "records-dialog");
  await button(page, "Copy link").click();
  await expect(page.getByRole("dialog")).toContainText("Copied");
  await page.goto(await page.evaluate(() => navigator.clipboard.readText()));
  await expect(page.getByRole("heading", { level: 1 })).toHaveText("Partition 1, offset 39");
  await expect(page.getByRole("region", { name: "Details" })).toContainText(/CreateTime.*Sequence39/);
});

test("a search goes on after a page of hits, and says what it covered", async ({ page, cluster }) => {
  await page.goto(cluster.url(`/topics/${await topicWith(cluster, orders)}`));
  await field(main(page), "Search").fill("paid");
  await page.keyboard.press("Enter");
  await expect(main(page)).toContainText(/Not searched yet: \d+ of 120 offsets.*Paused: 50 matches/);
  await button(page, "Find more").click();
  await expect(main(page)).toContainText(/Searched 120 records.*Finished: 60 matches/);
  expect(new Set(await keys(page).allTextContents()).size).toBe(60);

  await button(page, "Clear").click();
  await button(page, "More filters").click();
  await field(page, "Header").fill("source=^PH(");
  await field(page, "Regular expressions").check();
  await field(page, "Ignore case").check();
  await field(page, "Since").fill(new Date(orders[41].timestamp).toISOString().slice(0, 19));
  await button(main(page), "Search").click();
  await expect(page.getByRole("alert")).toContainText("missing closing )");
  await field(page, "Header").fill("source=^PH");
  await page.keyboard.press("Enter");
  await page.reload();
  await expect(keys(page)).toHaveText(["order-80"]);
  await page.getByText("Copy as a command").click();
  expect(await run(page, cluster, "Run this search", " -f %k")).toBe("order-80");
  await screenshots(page, "records-search");
});

test("Stop closes a search's connection, after the hits so far", async ({ page, startCluster }) => {
  const cluster = await startCluster();
  const topic = await topicWith(cluster, [], 1);
  await cluster.fill(topic, 20_000);
  // The quota keeps the search from finishing.
  await cluster.chronik("quota set --default-client-id consumer_byte_rate=1000");
  await page.goto(cluster.url(`/topics/${topic}?q=${filledKey(0)}`));
  await expect(main(page)).toContainText("Searching: 1 match");
  const closed = page.waitForEvent("requestfailed", (request) => request.url().includes("records/search"));
  await button(page, "Stop").click();
  await closed;
  await expect(main(page)).toContainText(/Not searched yet.*Stopped: 1 match/);
  await cluster.chronik("quota delete --default-client-id consumer_byte_rate");
  await button(page, "Continue").click();
  await expect(main(page)).toContainText(/Searched 20,000 records.*Finished: 1 match/);
  await expect(button(page, "Produce")).toBeDisabled();
});

test("a tail filters, pauses, counts a flood and outlives a leader; lists name what is offline", async ({ page, startCluster }) => {
  const cluster = await startCluster({ size: 3 });
  const topic = await topicWith(cluster, orders);
  await cluster.createTopic("single", { partitions: 3, replicas: 1 });
  await cluster.produce("single", orders.slice(0, 3));
  const toEach = (key: string) =>
    cluster.produce(
      topic,
      [0, 1, 2].map((partition) => ({ key, value: "{}", partition })),
    );
  // The times of an earlier search must not filter the tail.
  await page.goto(cluster.url(`/topics/${topic}?until=1000`));
  await field(main(page), "Search").fill("order");
  await button(page, "Live").click();
  await expect(main(page)).toContainText("Following");
  await toEach("other");
  await toEach("order-a");
  await expect(keys(page)).toHaveText(Array(3).fill("order-a"));

  await button(page, "Pause").click();
  // Each node leads one partition.
  await cluster.kill(2);
  await toEach("order-b");
  await expect(main(page)).toContainText("3 records received since the pause");
  await expect(keys(page)).toHaveCount(3);
  await button(page, "Resume").click();
  await expect(keys(page)).toHaveText([...Array(3).fill("order-b"), ...Array(3).fill("order-a")]);

  await cluster.fill(topic, 5000);
  await expect(main(page)).toContainText("It left out");
  const counted = async () => (await main(page).innerText()).replaceAll(",", "").match(/(?<=left out )\d+|\d+(?= records received)/g);
  await expect.poll(async () => (await counted())?.reduce((sum, n) => sum + Number(n), 0)).toBe(5006);
  await expect(keys(page)).toHaveCount(100);
  await screenshots(page, "records-tail");

  for (const [query, lead] of [
    ["", "Not shown"],
    ["?q=order", "Not searched"],
  ]) {
    await page.goto(cluster.url(`/topics/single${query}`));
    await expect(main(page)).toContainText(new RegExp(`${lead}: partition \\d, because no leader answered`));
    await expect(keys(page)).toHaveCount(2);
  }
});

test("a permalink tells of transactions, markers and missing records", async ({ page, cluster }) => {
  const topic = await topicWith(cluster, [{ key: "plain" }], 1);
  const id = unique(hostile.markup);
  await (await cluster.transaction(id, topic, [{ key: "committed" }])).commit();
  await (await cluster.transaction(unique("pay"), topic, [{ key: "aborted" }])).abort();
  const open = await cluster.transaction(unique("pay"), topic, [{ key: "open" }]);
  await (await cluster.transaction(unique("pay"), topic, [{ ...orders[0], key: "behind" }])).abort();

  await page.goto(cluster.url(`/topics/${topic}`));
  await expect(keys(page)).toHaveText(["committed", "plain"]);
  await expect(main(page)).toContainText("Not shown: 3 offsets in or behind open transactions");
  await button(page, "More filters").click();
  await field(page, "Include uncommitted").check();
  await button(page, "Show").click();
  await expect(keys(page)).toHaveText(["behind", "open", "aborted", "committed", "plain"]);

  for (const [offset, text] of [
    [0, "TransactionNone"],
    [1, `TransactionCommittedTransactional id${id}`],
    [2, /marker that ends a transaction.*Committed/],
    [3, "TransactionAborted"],
    [5, "TransactionOpen"],
    [8, "No record has this offset yet"],
    [6, "TransactionAborted"],
  ] as const) {
    await page.goto(cluster.url(`/topics/${topic}/records/0/${offset}`));
    await expect(main(page)).toContainText(text);
  }
  await page.getByText("Copy as a command").click();
  for (const tool of ["kcat", "chronik"]) {
    await button(page, tool).click();
    expect(await run(page, cluster, "Read this record")).toBe(`${orders[0].value}\n`);
  }
  await screenshots(page, "records-permalink");
  await open.abort();
});

test("the form, its commands and Produce again write the same record", async ({ page, cluster }) => {
  const topic = await topicWith(cluster, [], 7);
  await page.goto(cluster.url(`/topics/${topic}`));
  await expect(main(page)).toContainText("This topic has no records.");
  await button(page, "Produce").click();
  const form = page.getByRole("dialog", { name: "Produce to" });
  await field(form, "Key").fill(hostile.shell);
  await field(form, "Value").fill("AP8K");
  await field(form, "Value encoding").selectOption("JSON");
  await button(form, "Produce").click();
  await expect(form.getByRole("alert")).toContainText("The value is not JSON.");
  await field(form, "Value encoding").selectOption("Base64");
  await button(form, "Add header").click();
  await field(form, "Header 1 name").fill(hostile.script);
  await field(form, "Header 1 value").fill("68 69");
  await field(form, "Header 1 value encoding").selectOption("Hex");
  await form.getByText("Copy as a command").click();
  for (const tool of ["chronik", "kcat"]) {
    await button(form, tool).click();
    await run(page, cluster, "Produce this record");
  }
  await screenshots(page, "records-produce");
  await button(form, "Produce").click();
  await page.getByRole("link", { name: "offset 2" }).click();
  await button(page, "Produce again").click();
  await button(form, "Produce").click();
  await expect(page.getByText("The record is at offset 3")).toBeVisible();
  await button(page, "Show record").click();
  await expect(page.getByRole("heading", { level: 1 })).toContainText("offset 3");

  const [first, ...copies] = await stored(cluster, topic);
  expect(first).toMatchObject({
    key: hostile.shell,
    value: "AP8K",
    value_encoding: "base64",
    headers: [{ key: hostile.script, value: "hi" }],
  });
  expect(copies).toEqual([first, first, first]);
});

test("copied commands keep hostile texts, every byte and nulls", async ({ page, cluster }) => {
  const topic = unique("--help");
  const text = `-${hostileTexts.join(" ")}\n`;
  const everyByte = Uint8Array.from({ length: 256 }, (_, i) => i);
  const originals: NewRecord[] = [
    { key: text, value: text, headers: hostileTexts.map((one) => [one.replaceAll("=", ""), one]) },
    {
      key: everyByte,
      value: everyByte,
      headers: [
        ["h", everyByte.subarray(1)],
        ["h", "line\n\n"],
        ["h", ""],
        ["h", null],
      ],
    },
    { key: "|100000^100000|", value: null },
    { key: null, value: "^^" },
  ];
  await cluster.createTopic(topic);
  await cluster.produce(topic, originals);
  const before = await stored(cluster, topic);

  const search = new URLSearchParams({
    q: hostile.flag,
    key: text,
    value: hostile.controls,
    header: `${hostile.quotes}=${hostile.quotes}`,
  });
  await page.goto(cluster.url(`/topics/${topic}?${search}`));
  await expect(keys(page)).toContainText([hostile.script]);
  await page.getByText("Copy as a command").click();
  expect(await run(page, cluster, "Run this search")).toBe(`${topic} 0 0 ${text} ${text}\n`);

  for (const offset of originals.keys()) {
    await page.goto(cluster.url(`/topics/${topic}/records/0/${offset}`));
    await expect(page.getByRole("heading", { level: 1 })).toContainText(`offset ${offset}`);
    await page.getByText("Copy as a command").click();
    await run(page, cluster, "Produce it again");
    await button(page, "kcat").click();
    await run(page, cluster, "Produce it again");
    await button(page, "Produce again").click();
    await button(page, "Produce").click();
    await button(page, "Dismiss").click();
  }
  expect(await stored(cluster, topic)).toEqual([...before, ...before.flatMap((record) => [record, record, record])]);
});

test("a person who may only describe a topic is told which right is missing", async ({ page, secured }) => {
  const topic = await topicWith(secured, orders);
  const user = unique("visitor");
  await secured.createUser(user, "visitor-secret", `--operation describe --topic ${topic}`);
  await page.goto(secured.url(`/topics/${topic}`));
  await logIn(page, user, "visitor-secret");
  await expect(main(page)).toContainText("an ACL that allows Read");
  await button(page, "Produce").click();
  await button(page.getByRole("dialog"), "Produce").click();
  await expect(page.getByRole("dialog")).toContainText("an ACL that allows Write");
});

test("a tail ends in a forgotten tab, and a topic that is created again shows its own records", async ({ page, cluster }) => {
  const topic = await topicWith(cluster, [{ key: "old", value: "{}" }]);
  const hide = (hidden: boolean) =>
    page.evaluate((value) => {
      Object.defineProperty(document, "hidden", { value, configurable: true });
      document.dispatchEvent(new Event("visibilitychange"));
    }, hidden);
  await page.clock.install();
  await page.goto(cluster.url(`/topics/${topic}?from=live`));
  await expect(main(page)).toContainText("Following");
  await expect(main(page)).toContainText("Healthy");
  await hide(true);
  await expect(async () => {
    await page.clock.fastForward("05:00");
    expect(await main(page).innerText()).toContain("this tab was hidden");
  }).toPass();

  await hide(false);
  await button(page, "Live").click();
  await expect(keys(page)).toHaveText(["old"]);
  await hide(true);
  await cluster.chronik(["topic", "delete", topic, "--yes"]);
  await cluster.createTopic(topic);
  await hide(false);
  await expect(keys(page)).toHaveCount(0);
});
