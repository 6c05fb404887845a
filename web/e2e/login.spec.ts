import { readFileSync } from "node:fs";
import { admin, test as base, expect, hostile, logIn, screenshots, unique } from "./fixtures";
import { identityProvider, listen, oidcClient, proxyTo } from "./fixtures/servers";

const test = base.extend<{ startServer: typeof listen }>({
  startServer: async ({ guard }, use) => {
    const started: { close(): void }[] = [];
    await use(async (host) => {
      const server = await listen(host);
      started.push(server);
      guard.allow(server.url);
      return server;
    });
    for (const server of started) server.close();
  },
});

test("a user logs in, sees and does only what her ACLs allow, and logs out", async ({ page, startCluster }) => {
  const cluster = await startCluster({ size: 3, secured: true });
  await cluster.createTopic(["orders", "salaries"], { partitions: 3 });
  const records = [0, 1, 2].map((partition) => ({ partition, value: `order of partition ${partition}` }));
  await cluster.produce("orders", records);
  await cluster.createUser("ann", "ann-secret", "--consumer --topic orders --group ann");

  await page.goto(cluster.url("/topics/orders"));
  await page.getByLabel("User name").fill(hostile.markup);
  await page.getByLabel("Password").fill(hostile.quotes);
  await page.keyboard.press("Enter");
  await expect(page.getByRole("alert")).toHaveText("The user name or the password is wrong.");
  await screenshots(page, "login-refused");

  await logIn(page, "ann", "ann-secret");
  // Each node leads a partition, so the console has reached all three over TLS.
  for (const { value } of records) await expect(page.getByText(value)).toBeVisible();
  expect(await page.evaluate(async () => (await fetch("debug/partitions")).status)).toBe(401);

  await page.goto(cluster.url("/topics"));
  await expect(page.getByRole("table", { name: "Topics" }).getByRole("link", { name: "orders" })).toBeVisible();
  await expect(page.getByText("salaries")).toBeHidden();
  await page.getByRole("button", { name: "Create topic" }).click();
  await page.getByLabel("Name", { exact: true }).fill("hers");
  await page.keyboard.press("Enter");
  await expect(page.getByRole("dialog").getByRole("alert")).toContainText(/ACL|right/);
  await page.keyboard.press("Escape");

  await page.getByRole("button", { name: "Log out" }).click();
  await expect(page.getByRole("heading", { name: "Log in" })).toBeVisible();
});

test("a session ends although its page refreshes itself", async ({ page, startCluster }) => {
  const cluster = await startCluster({ secured: true, settings: { "console.session.idle.ms": "1000" } });
  await page.clock.install();
  await page.goto(cluster.url("/topics"));
  await page.getByLabel("User name").fill(admin.name);
  await page.getByLabel("Password").fill(admin.password);
  await page.keyboard.press("Enter");
  await expect(async () => {
    await page.clock.fastForward(60_000);
    expect(await page.getByText("Your session has ended.").isVisible()).toBe(true);
  }).toPass({ intervals: [200] });
  await expect(page).toHaveURL(cluster.url("/topics"));
});

test("single sign-on works behind a proxy, and the broker judges the token", async ({ page, context, startCluster, startServer }) => {
  // Two host names make the provider another site, as it is for real.
  const [proxy, provider] = [await startServer("localhost"), await startServer("127.0.0.1")];
  const home = `${proxy.url}/kafka/`;
  provider.serve(await identityProvider(provider.url, `${home}console/api/oidc-callback`));
  const cluster = await startCluster({
    secured: true,
    settings: {
      "sasl.enabled.mechanisms": "SCRAM-SHA-512,OAUTHBEARER",
      "sasl.oauthbearer.jwks.endpoint.url": `${provider.url}/jwks`,
      "sasl.oauthbearer.expected.issuer": provider.url,
      "sasl.oauthbearer.expected.audience": "kafka",
      "sasl.oauthbearer.required.scope": "kafka",
      "sasl.oauthbearer.groups.claim.name": "realm_access.roles",
      "console.url": home,
      "console.oidc.issuer.url": provider.url,
      "console.oidc.client.id": oidcClient.client_id,
      "console.oidc.client.secret": oidcClient.client_secret,
      "console.oidc.scope": "openid kafka",
    },
  });
  proxy.serve(proxyTo(cluster.node(1).url, readFileSync(`${cluster.dir}/secure/node1/nodes-ca.pem`), "/kafka"));
  await cluster.createTopic(["orders", "salaries", "menus"]);
  await cluster.chronik("acl create --principal User:carol --consumer --topic orders --group carol");
  await cluster.chronik("acl create --principal Group:staff --operation read --topic menus --topic salaries");
  await cluster.chronik("acl create --principal Group:guests --deny --operation all --topic salaries");
  const signOn = page.getByRole("button", { name: "Use single sign-on" });
  async function signOnAs(name: string) {
    await context.clearCookies();
    await signOn.click();
    await page.getByRole("link", { name }).click();
  }

  // This browser has started a login, but not the one that the link finishes.
  await page.goto(`${home}#/topics?kept=a%26b`);
  await signOn.click();
  await page.waitForURL(`${provider.url}/**`);
  await page.goto(`${home}console/api/oidc-callback?code=theirs&state=theirs`);
  await expect(page.getByRole("alert")).toContainText("another tab or browser");

  await signOnAs("cancel");
  await expect(page.getByRole("alert")).toContainText("did not let you in");
  await screenshots(page, "login-sign-on");
  await signOnAs("stranger");
  await expect(page.getByRole("alert")).toContainText("The cluster does not accept");
  await expect.poll(() => readFileSync(cluster.node(1).log, "utf8")).toContain("is not in sasl.oauthbearer.expected.audience");

  await signOnAs("carol");
  await expect(page.getByText("User:carol")).toBeVisible();
  await expect(page).toHaveURL(`${home}#/topics?kept=a%26b`);
  await expect(page.getByRole("link", { name: "orders" })).toBeVisible();
  await expect(page.getByRole("link", { name: "menus" })).toBeVisible();
  await expect(page.getByText("salaries")).toBeHidden();
});

test("without security the console is read-only, and closed behind a proxy", async ({ page, startCluster }) => {
  const cluster = await startCluster();
  await page.goto(cluster.url("/topics"));
  const create = page.getByRole("button", { name: "Create topic" });
  await expect(create).toBeDisabled();
  await expect(create).toHaveAccessibleDescription(/console\.anonymous\.changes\.enable/);
  const reason = page.getByRole("main").getByText("console.anonymous.changes.enable=true");
  await page.goto(cluster.url("/nodes"));
  await expect(page.getByRole("button", { name: "Balance" })).toBeDisabled();
  await expect(reason).toBeVisible();
  await screenshots(page, "nodes-read-only");
  await page.goto(cluster.url("/clients"));
  await expect(reason).toBeHidden();

  await page.setExtraHTTPHeaders({ "X-Forwarded-For": "192.0.2.7" });
  await page.reload();
  await expect(page.getByText("set console.anonymous.remote.enable=true")).toBeVisible();
  await screenshots(page, "login-closed");
});

test("a page of another origin changes nothing", async ({ page, cluster, startServer }) => {
  const other = await startServer("localhost");
  other.serve((_, response) => response.setHeader("Content-Type", "text/html").end("<p>Another page"));
  const tryToCreate = (topic: string) =>
    page.evaluate(
      async ({ address, body }) => {
        for (const mode of ["no-cors", "cors"] as const) {
          await fetch(address, { method: "POST", mode, body, headers: { "X-Chronik-Console": "1" } }).catch(() => {});
        }
      },
      { address: `${cluster.node(1).url}console/api/topic/create`, body: JSON.stringify({ name: topic }) },
    );
  const [foreign, own] = [unique("foreign"), unique("own")];
  await page.goto(other.url);
  await tryToCreate(foreign);
  await page.goto(cluster.url());
  await tryToCreate(own);
  await cluster.settle();
  const topics = await cluster.chronik("topic list");
  expect(topics).toContain(own);
  expect(topics).not.toContain(foreign);
});
