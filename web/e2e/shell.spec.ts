import { execFileSync } from "node:child_process";
import type { Page } from "@playwright/test";
import { bytes, count, duration, withUnit } from "../src/app/format";
import { commandLine } from "../src/records/shell";
import { expect, hostile, hostileTexts, screenshots, unique } from "./fixtures";
import { violations } from "./fixtures/axe";
import { pages, test, visit } from "./fixtures/pages";

const desktop = { width: 1280, height: 800 };
const telephone = { width: 390, height: 844 };

const heading = (page: Page, name: string) => page.getByRole("heading", { level: 1, name });

/** Waits for a value while the page's clock runs fast. */
function hurry(page: Page, read: () => Promise<unknown>) {
  return expect.poll(() => page.clock.fastForward(1000).then(read), { intervals: [50] });
}

const overflow = (page: Page) => page.evaluate(() => document.documentElement.scrollWidth - document.documentElement.clientWidth);

test("every page is accessible in both themes, and fits a telephone", async ({ page, shop }) => {
  for (const entry of pages) {
    await page.emulateMedia({ colorScheme: "light" });
    await page.setViewportSize(desktop);
    await visit(page, shop, entry);
    expect.soft(await violations(page), `${entry.name}, light`).toEqual([]);

    await page.emulateMedia({ colorScheme: "dark" });
    await page.setViewportSize(telephone);
    expect.soft(await violations(page, ["color-contrast", "scrollable-region-focusable"]), `${entry.name}, dark`).toEqual([]);
    expect.soft(await overflow(page), `${entry.name}, pixels too wide`).toBe(0);
  }
  await page.getByRole("button", { name: "Menu" }).click();
  await screenshots(page, "menu");
  await page.setViewportSize(telephone);
  await page.getByRole("link", { name: "Topics", exact: true }).click();
  await expect(heading(page, "Topics")).toBeFocused();
  await expect(page.getByRole("navigation", { name: "Main" })).toBeHidden();
});

test("the keyboard reaches the content, the filter, dialogs, topics and groups", async ({ page, cluster }) => {
  const topic = unique("keys");
  await cluster.createTopic(topic, { partitions: 1 });
  await cluster.commit(`${topic} ${hostile.path} ${hostile.bidi}`, topic, [0]);
  await page.goto(cluster.url(`/topics?topics.filter=${topic}`));
  await expect(page.getByRole("link", { name: topic })).toBeVisible();
  const { keyboard } = page;

  await keyboard.press("Tab");
  await expect(page.getByRole("button", { name: "Skip to content" })).toBeInViewport();
  await keyboard.press("Enter");
  await expect(heading(page, "Topics")).toBeFocused();
  await keyboard.type("/a/b");
  await expect(page.getByRole("searchbox")).toHaveValue("a/b");

  const jump = page.getByRole("combobox", { name: "Topic, group or page" });
  await keyboard.press("Control+k");
  await expect(jump).toBeFocused();
  await keyboard.press("Escape");
  await expect(page.locator("dialog")).toHaveCount(0);
  await expect(page.getByRole("searchbox")).toBeFocused();

  await keyboard.press("Control+k");
  await jump.fill(topic);
  await expect(page.getByRole("option")).toHaveText([/Topic$/, /Group$/]);
  expect(await violations(page)).toEqual([]);
  await screenshots(page, "jump");
  await keyboard.press("ArrowDown");
  await keyboard.press("Enter");
  const shown = `${topic} ${hostile.path} invoice\\u202efdp.exe\\u2066`;
  await expect(page.getByRole("heading", { level: 1 })).toHaveText(shown);
  await expect(heading(page, topic)).toBeFocused();
  await expect(page).toHaveTitle(`${shown} · Groups · chronik`);

  await page.goBack();
  await expect(page.getByRole("searchbox")).toHaveValue("a/b");
});

test("a table's filter, order and page are in the address, and a refresh keeps the place", async ({ page, cluster }) => {
  const topic = unique("paged");
  await cluster.createTopic(topic, { partitions: 1 });
  await cluster.commit(
    Array.from({ length: 52 }, (_, i) => `${topic}-${i}`),
    topic,
    [0],
  );
  await page.clock.install();
  await page.goto(cluster.url("/groups"));
  await page.getByRole("searchbox").fill(topic);
  const names = page.getByRole("link", { name: `${topic}-` });
  await page.getByRole("button", { name: "Group", exact: true }).dblclick();
  await expect(names.first()).toHaveText(`${topic}-51`);

  const fortieth = page.getByRole("link", { name: `${topic}-12` });
  await fortieth.selectText();
  await fortieth.focus();
  await cluster.commit(`${topic}-52`, topic, [0]);
  await hurry(page, () => names.first().textContent()).toBe(`${topic}-52`);
  await expect(fortieth).toBeFocused();
  await expect(fortieth).toBeInViewport();
  expect(await page.evaluate(() => String(getSelection()))).toBe(`${topic}-12`);

  await page.getByRole("button", { name: "Next" }).click();
  await page.reload();
  await expect(names).toHaveText([2, 1, 0].map((i) => `${topic}-${i}`));
});

test("the theme is the system's until one is chosen, and applies before the app loads", async ({ page, cluster }) => {
  const [light, dark] = ["rgb(247, 248, 250)", "rgb(15, 18, 23)"];
  const body = page.locator("body");
  await page.emulateMedia({ colorScheme: "dark" });
  await page.goto(cluster.url("/topics"));
  await expect(body).toHaveCSS("background-color", dark);
  await page.getByRole("button", { name: "Light theme" }).click();
  await expect(body).toHaveCSS("background-color", light);
  await page.route("**/app.js", (route) => route.abort());
  await page.reload();
  await expect(body).toHaveCSS("background-color", light);
});

test("a bad address or a page that fails leaves the rest usable", async ({ page, cluster, guard }) => {
  for (const route of ["/nowhere", "/groups/%zz"]) {
    await page.goto(cluster.url(route));
    await expect(heading(page, "Page not found")).toBeVisible();
    await page.getByRole("link", { name: "go to the overview" }).click();
    await expect(heading(page, "Page not found")).toBeHidden();
  }
  await page.route("**/api/transactions", (route) => route.fulfill({ json: {} }));
  await page.getByRole("link", { name: "Transactions", exact: true }).click();
  await expect(heading(page, "This page failed")).toBeVisible();
  await page.getByRole("link", { name: "Topics", exact: true }).click();
  await expect(heading(page, "Topics")).toBeFocused();
  expect(guard.take().join()).toContain("TypeError");
});

test("when the console's own node dies or hangs, the page keeps its data, says so, and recovers", async ({ page, startCluster }) => {
  const cluster = await startCluster();
  await cluster.createTopic("before", { partitions: 1 });
  await page.clock.install();
  await page.goto(cluster.url("/topics"));
  await expect(page.getByRole("link", { name: "before" })).toBeVisible();

  await cluster.kill(1);
  await page.clock.fastForward(60_000);
  await expect(page.getByRole("alert").first()).toContainText(
    /Node 1, .* does not answer. It last answered at .* ago.*nothing on this page is newer/,
  );
  await expect(page.getByRole("link", { name: "before" })).toBeVisible();
  await screenshots(page, "outage");

  await cluster.start(1);
  await cluster.createTopic("after", { partitions: 1 });
  await page.clock.fastForward(5000);
  await expect(page.getByRole("link", { name: "after" })).toBeVisible();
  await expect(page.getByRole("alert")).toHaveCount(0);

  await cluster.pause(1);
  await hurry(page, () => page.getByRole("alert").filter({ hasText: "does not answer" }).count()).toBe(1);
  await cluster.resume(1);
  await expect(page.getByRole("alert")).toHaveCount(0);
});

test("figures are rounded into the right unit", () => {
  expect([null, 0.44, 999.6, -1234567].map(count)).toEqual(["–", "0.4", "1,000", "-1,234,567"]);
  expect([0, 1023, 1536, 2 ** 20 - 1].map(bytes)).toEqual(["0 B", "1023 B", "1.5 KiB", "1 MiB"]);
  expect([0, 250, 1500, 59_900, 200_000, 86_460_000].map(duration)).toEqual(["0 s", "250 ms", "1.5 s", "1 min", "3 min 20 s", "1 d"]);
});

test("a setting's name gives its value a unit", () => {
  const cases = [
    ["log.retention.hours", "168", "7 d"],
    ["remote.copy.lag.ms", "0", "0 s"],
    ["local.retention.ms", "-2", "as the retention"],
    ["log.dir.reserve.bytes", "-1", "automatic"],
    ["http.max.bytes.per.user", "33554432", "32 MiB"],
    ["leader.replication.throttled.rate", "9223372036854775807", "no limit"],
    ["producer_byte_rate", "1536", "1.5 KiB/s"],
    ["controller_mutation_rate", "0.25", "0.25/s"],
    ["request_percentage", "50", "50%"],
    ["compression.gzip.level", "-1", null],
    ["retention.ms", "(not set)", null],
  ] as const;
  expect(cases.map(([name, value]) => [name, value, withUnit(name, value)])).toEqual(cases);
});

test("a shell reads each quoted word back unchanged", () => {
  const words = ["", "~", `${hostile.shell}\n1`, ...hostileTexts];
  const printed = execFileSync("bash", ["-c", `printf '%s\\0' ${commandLine([words])}`], { encoding: "utf8" });
  expect(printed.split("\0").slice(0, -1)).toEqual(words);
});
