import { readFile } from "node:fs/promises";
import type { Page } from "@playwright/test";
import avsc from "avsc";
import { type Cluster, expect, fromHex, hostile, type NewRecord, screenshots, test, unique } from "./fixtures";

async function topicWith(cluster: Cluster, ...records: NewRecord[]) {
  const topic = unique("formats");
  await cluster.createTopic(topic, { settings: { "max.message.bytes": "20000000" } });
  await cluster.produce(topic, records, { compression: "zstd" });
  return topic;
}

const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
const valueOn = (page: Page) => page.getByRole("region", { name: "Content of the value" });
const file = (name: string, text: string, encoding?: BufferEncoding) => ({
  name,
  mimeType: "text/plain",
  buffer: Buffer.from(text, encoding),
});

test("a pasted Avro schema decodes a topic's values, and is kept", async ({ page, cluster }) => {
  const schema: avsc.Schema = { type: "record", name: "Order", fields: [{ name: "note", type: "string" }] };
  const value = Buffer.concat([fromHex("00 00000007"), avsc.Type.forSchema(schema).toBuffer({ note: hostile.script })]);
  const topic = await topicWith(cluster, { key: fromHex("7fffffffffffffff"), value }, { value: fromHex("ff") });
  await page.goto(cluster.url(`/topics/${topic}`));
  await page.getByLabel("Key format").selectOption("Integer");
  await expect(page.getByText("9223372036854775807")).toBeVisible();

  await page.getByLabel("Value format").selectOption("Avro");
  await page.getByLabel("Paste a schema").fill(JSON.stringify(hostile.markup));
  await button(page, "Use schema").click();
  await expect(page.getByRole("alert")).toContainText(/The schema cannot be read: .*<img src=x/);
  await page.getByLabel("Paste a schema").fill(JSON.stringify(schema));
  await button(page, "Use schema").click();
  await expect(page.getByText(JSON.stringify({ note: hostile.script }))).toBeVisible();

  await page.goto(cluster.url(`/topics/${topic}/records/0/0`));
  await page.reload();
  await expect(valueOn(page)).toHaveText(`{ "note": "${hostile.script}" }`);
  await expect(page.getByText("It was written with schema id 7")).toBeVisible();
  await page.goto(cluster.url(`/topics/${topic}/records/0/1`));
  const problem = page.getByText(/It does not fit the schema that you gave: field "note"/);
  await expect(problem).toBeVisible();
  await expect(valueOn(page)).toHaveText("00000 ff .");
  await button(page, "Value schema").click();
  await button(page, "Forget schema").click();
  await expect(problem).toBeHidden();
});

test("Protobuf files from Windows are uploaded, and a message is chosen", async ({ page, cluster }) => {
  const topic = await topicWith(cluster, { value: fromHex("0a0a 08ffffffffffffffff7f  1202 083c") });
  const shop = `\uFEFFsyntax = "proto3";\r\nimport "common/money.proto"; // prices\r\nmessage Other {}\r
    message Order { Money total = 1; google.protobuf.Timestamp placed_at = 2; }`;
  await page.goto(cluster.url(`/topics/${topic}/records/0/0`));
  await page.getByLabel("Value format").selectOption("Protobuf");
  const upload = page.getByLabel("Or add files");
  await upload.setInputFiles(file("order.bin", "\0"));
  await expect(page.getByRole("alert")).toContainText("order.bin is not text");
  await upload.setInputFiles(file("order.proto", "\n// Zoë\n", "latin1"));
  await expect(page.getByRole("alert")).toContainText("order.proto is not text in line 2");
  await upload.setInputFiles([
    file("money.proto", "\uFEFFmessage Money { optional int64 cents = 1; }", "utf16le"),
    file("shop.proto", shop),
  ]);
  await page.getByRole("combobox", { name: "Message" }).selectOption("Order");
  await screenshots(page, "schema");
  await button(page, "Use schema").click();
  await expect(valueOn(page)).toHaveText('{ "total": { "cents": 9223372036854775807 }, "placed_at": "1970-01-01T00:01:00Z" }');
  await screenshots(page, "protobuf");
});

test("a schema that an earlier version has saved applies to searches and tails, also in a read-only console", async ({
  page,
  startCluster,
}) => {
  const cluster = await startCluster();
  const topic = await topicWith(cluster, { value: fromHex("0807") }, { value: fromHex("0808") });
  const saved = {
    format: "protobuf",
    protobuf: { files: [{ name: "", text: 'syntax = "proto3"; message M { int32 n = 1; }' }], type: "M" },
  };
  await page.addInitScript(([key, value]) => localStorage.setItem(key, value), [`chronik.format / value ${topic}`, JSON.stringify(saved)]);
  await page.goto(cluster.url(`/topics/${topic}?where=n > 7`));
  await expect(page.locator("td.records-value")).toHaveText(['{"n":8}']);
  await button(page, "Live").click();
  await expect(page.getByText("Following")).toBeVisible();
  await cluster.produce(topic, [{ value: fromHex("0801") }, { value: fromHex("0809") }]);
  await expect(page.locator("td.records-value")).toHaveText(['{"n":9}']);
});

test("a value is shown, copied and downloaded as it was written", async ({ page, cluster }) => {
  const value = `{"__proto__":12345678901234567890,"__proto__":"${hostile.bidi}"}`;
  await page.goto(cluster.url(`/topics/${await topicWith(cluster, { value })}/records/0/0`));
  await expect(valueOn(page)).toHaveText('{ "__proto__": 12345678901234567890, "__proto__": "invoice\\u202efdp.exe\\u2066" }');
  await button(page, "Copy value").click();
  await expect.poll(() => page.evaluate(() => navigator.clipboard.readText())).toBe(value);
  await button(page, "Hex").click();
  await expect(valueOn(page)).toContainText("00000 7b 22 5f");
  const [download] = await Promise.all([page.waitForEvent("download"), button(page, "Download value").click()]);
  expect(await readFile(await download.path(), "utf8")).toBe(value);
});

test("a value of 10 MB is shown in parts", async ({ page, cluster }) => {
  const value = JSON.stringify(Array.from({ length: 1_400_000 }, (_, i) => i));
  await page.goto(cluster.url(`/topics/${await topicWith(cluster, { value })}/records/0/0`));
  const content = page.locator(".payload-content");
  await expect(content).toHaveText(/^\[\s+0,\s+1,.*\s3999$/s);
  await page.getByText("Next part").click();
  await expect(content).toHaveText(/^,\s+4000,/);
});
