import { expect, test } from "../fixtures";
import { addCrowd } from "../fixtures/crowd";
import { given } from "../fixtures/stage";
import { heading, print, repeat, report, shown, withColdPage } from "./measure";

const { names, partitions } = given.sizes;

test("first view", async ({ browser, startCluster }) => {
  const cluster = await startCluster({ size: 3, settings: { "offsets.topic.num.partitions": "50" } });
  await addCrowd(cluster, names, { partitions: 3, replicas: 3 });
  heading(`${names} topics of 3 partitions × 3, ${names} groups; empty cache, from navigation to painted rows`);
  for (const [route, text] of [
    ["/", "localhost"],
    ["/topics", "topic-0"],
    ["/groups", "group-0"],
  ]) {
    report(`first view of ${route}`, "ms", await repeat(() => withColdPage(browser, cluster.url(route), text, shown)));
  }
});

test("many partitions", async ({ browser, startCluster }) => {
  const cluster = await startCluster({ size: 3 });
  await cluster.createTopic("wide", { partitions, replicas: 1 });
  await cluster.produce("wide", [{ partition: partitions - 1, value: "needle" }]);
  await cluster.commit("reader", "wide", Array(partitions).fill(0));
  heading(`${partitions} partitions × 1; each page is opened, sorted by each column, and filtered`);
  print("The browser reports no task below 50 ms: these count as 0.");
  for (const [route, text] of [
    ["/", "localhost"],
    ["/partitions", "wide"],
    ["/topics/wide/partitions", "0"],
    ["/topics/wide", "needle"],
    ["/groups/reader", "wide"],
  ]) {
    const firstViews: number[] = [];
    const longest = await repeat(() =>
      withColdPage(browser, cluster.url(route), text, async (page) => {
        firstViews.push(await shown(page));
        await expect(page.locator("[aria-busy=true]")).toHaveCount(0);
        for (const column of await page.locator("main th button").all()) await column.click();
        for (const filter of await page.locator("main .filter input").all()) await filter.pressSequentially("99");
        return page.evaluate(() => new Promise<number>((done) => requestIdleCallback(() => done(window.longestTask))));
      }),
    );
    report(`first view of ${route}`, "ms", firstViews);
    report("  longest task", "ms", longest);
  }
});
