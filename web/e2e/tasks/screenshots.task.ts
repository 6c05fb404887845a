import { expect, screenshots } from "../fixtures";
import { pages, test, visit } from "../fixtures/pages";

// The overview comes last, when its charts have the most to show.
for (const one of [...pages].reverse()) {
  test(one.name, async ({ page, shop }) => {
    await visit(page, shop, one);
    await screenshots(page, one.name);
  });
}

test("login", async ({ page, secured }) => {
  await page.goto(secured.url());
  await expect(page.getByLabel("Password", { exact: true })).toBeVisible();
  await screenshots(page, "login");
});
