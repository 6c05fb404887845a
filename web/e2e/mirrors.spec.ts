import { expect, screenshots, test, writable } from "./fixtures";

test("a mirror shows its lag, marks its topics, and says why one has halted", async ({ page, startCluster }) => {
  const source = await startCluster({ settings: writable });
  const cluster = await startCluster({ settings: writable });
  await source.createTopic(["orders", "gone"]);
  await source.produce("orders", [{ value: "a" }, { value: "b" }]);
  await source.produce("gone", [{ value: "c" }]);

  await page.goto(cluster.url("/mirrors"));
  await expect(page.getByText("There are no mirrors.")).toBeVisible();
  await cluster.chronik(`mirror create old --source ${source.node(1).address}`);
  await expect(page.locator('td[data-title="State"]')).toHaveText("Following");
  await expect(page.locator('td[data-title="Lag"]')).toHaveText("0");

  await page.goto(cluster.url("/topics/orders"));
  await page.getByRole("link", { name: "Mirrored" }).click();
  await expect(page.locator('td[data-title="Topic"]')).toHaveText(["gone", "orders"]);
  await expect(page.locator('td[data-title="Owner"]')).toHaveText(["The source", "The source"]);

  await cluster.chronik("mirror promote old --topics orders --fence");
  await expect(page.locator('td[data-title="Owner"]')).toHaveText(["The source", "This cluster"]);
  await expect(page.locator('td[data-title="At the source"]')).toHaveText(["", "Fenced"]);

  await source.chronik("topic delete gone --yes");
  await expect(page.locator('td[data-title="Partition"]')).toHaveText("gone-0");
  await expect(page.locator('td[data-title="Kind"]').first()).toHaveText("halted");
  await screenshots(page, "mirror");

  await page.goto(cluster.url("/mirrors/none"));
  await expect(page.getByText("There is no such mirror.")).toBeVisible();
});
