import type { Page } from "@playwright/test";
import { expect, hostile, screenshots, test, unique } from "./fixtures";

const cells = (page: Page) => page.locator("td.records-field");

async function choose(page: Page, ...paths: string[]) {
  await page.getByRole("button", { name: "Columns" }).click();
  for (const path of paths) await page.getByRole("checkbox", { name: path, exact: true }).click();
  await page.getByRole("button", { name: "Apply" }).click();
}

test("fields become columns of a page, a search and a tail, and stay in the address", async ({ page, cluster }) => {
  const topic = unique("columns");
  const odd = `a,${hostile.markup}`;
  const order = (id: string, name: string | null) =>
    `{"pad":"${"x".repeat(600)}","id":${id},"customer":{"name":${JSON.stringify(name)}},${JSON.stringify(odd)}:1.10}`;
  await cluster.createTopic(topic);
  await cluster.produce(topic, [{ value: "no JSON" }, { value: order("1", null) }, { value: order("9007199254740993", hostile.script) }]);
  await page.goto(cluster.url(`/topics/${topic}`));
  await choose(page, "id", "customer.name", `[${JSON.stringify(odd)}]`);
  const newest = ["9007199254740993", hostile.script, "1.10"];
  await expect(cells(page)).toHaveText([...newest, "1", "null", "1.10", "–", "–", "–"]);
  await screenshots(page, "columns-hostile");

  await page.getByRole("searchbox", { name: "Search" }).fill("740993");
  await page.getByRole("button", { name: "Search", exact: true }).click();
  await expect(cells(page)).toHaveText(newest);
  await page.reload();
  await expect(cells(page)).toHaveText(newest);
  await choose(page, "customer.name");
  await expect(cells(page)).toHaveText(["9007199254740993", "1.10"]);

  await page.getByRole("button", { name: "Live" }).click();
  await expect(page.getByText("Following")).toBeVisible();
  await cluster.produce(topic, [{ value: order("-740993", "Zoë") }]);
  await expect(cells(page)).toHaveText(["-740993", "1.10"]);

  await page.getByRole("button", { name: "Columns" }).click();
  await page.getByLabel("Other fields").fill("first name");
  await page.getByRole("button", { name: "Apply" }).click();
  await expect(page.getByRole("dialog").getByRole("alert")).toContainText("`first name` is no field");
});

test("a record with a schema has columns too, without the wrappers of unions", async ({ page, cluster }) => {
  const topic = unique("decoded");
  await cluster.createTopic(topic);
  const to = { type: "record", name: "Address", fields: [{ name: "city", type: "string" }] };
  const fields = [
    { name: "id", type: "long" },
    { name: "to", type: ["null", to] },
  ];
  await cluster.register(`${topic}-value`, { type: "record", name: "Parcel", fields });
  await cluster.chronik(`topic produce ${topic} --schema ${topic}-value`, '{"id":9223372036854775807,"to":{"Address":{"city":"Oslo"}}}\n');
  await page.goto(cluster.url(`/topics/${topic}`));
  await choose(page, "to.city", "id");
  await expect(cells(page)).toHaveText(["Oslo", "9223372036854775807"]);
  expect(page.url()).toContain("columns=to.city%2Cid");
});
