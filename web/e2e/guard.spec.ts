import { expect, test } from "./fixtures";

// Every other spec relies on the guard to fail it.
test("the guard notices errors, dialogs, other origins and a broken content policy", async ({ page, cluster, guard }) => {
  const seen: string[] = [];
  const notices = (problem: string) =>
    expect
      .poll(() => {
        seen.push(...guard.take());
        return seen.join("\n");
      })
      .toContain(problem);

  await page.setContent(`<script>alert("planted"); throw new Error("planted")</script>`);
  await notices("dialog: planted");
  await notices("page error: Error: planted");

  await page.goto(cluster.url());
  await page.evaluate(() => document.body.setAttribute("style", "color: red"));
  await notices("content policy: style-src");

  const sameNode = cluster.node(1).url.replace("localhost", "127.0.0.1");
  await expect(page.goto(sameNode)).rejects.toThrow("ERR_ABORTED");
  await notices(`request to another origin: ${sameNode}`);
});
