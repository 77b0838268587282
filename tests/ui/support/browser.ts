/**
 * Chromium, as a person uses it.
 *
 *   await visit(site.url("services"), { language: "zh", screen: "phone" }, async (page) => {
 *     await page.getByRole("link", { name: "payments" }).click();
 *     await accessible(page);
 *   });
 *
 * Each visit has its own storage. It fails if the page throws, breaks its content security policy,
 * opens a native dialog or asks another origin for anything.
 */
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import axe from "axe-core";
import { type Browser, type BrowserContext, chromium, type Locator, type Page } from "playwright-core";
import { assert } from "../../support/harness.ts";
import { findProgram, missingProgram, root } from "../../support/program.ts";
import { waitLimit } from "../../support/wait-limit.ts";

/** The headless shell comes first, because a full browser builds a window for each profile. */
const programs = ["chromium-headless-shell", "chromium", "chromium-browser", "google-chrome"];
const executablePath = process.env["CHROMIUM"] ?? programs.map(findProgram).find(Boolean) ?? "";

export const needsChromium = {
  skip: executablePath === "" && missingProgram("chromium-headless-shell", "chromium-headless-shell"),
};

const screens = {
  desktop: { width: 1440, height: 900 },
  phone: { width: 390, height: 844 },
  narrowest: { width: 320, height: 640 },
};

export interface Visitor {
  readonly language?: "en" | "zh";
  readonly theme?: "light" | "dark";
  readonly screen?: keyof typeof screens;
}

let launched: Promise<Browser> | undefined;

export async function closeBrowser(): Promise<void> {
  await (await launched)?.close();
  launched = undefined;
}

/** A browser profile without any guard. The caller closes it. */
export async function newProfile({ language = "en", theme = "light", screen = "desktop" }: Visitor): Promise<BrowserContext> {
  launched ??= chromium.launch({
    executablePath,
    args: ["--disable-gpu", "--host-resolver-rules=MAP *.test 127.0.0.1", "--no-proxy-server"],
    timeout: waitLimit,
  });
  const profile = await (await launched).newContext({
    locale: language === "zh" ? "zh-CN" : "en-GB",
    timezoneId: "UTC",
    colorScheme: theme,
    viewport: screens[screen],
    hasTouch: screen !== "desktop",
    // A colour in mid-transition would mislead axe, and differ from picture to picture.
    reducedMotion: "reduce",
    permissions: ["clipboard-read", "clipboard-write"],
  });
  // The author of a test sets BROWSER_TIMEOUT to a few thousand milliseconds, to see mistakes
  // sooner.
  profile.setDefaultTimeout(Number(process.env["BROWSER_TIMEOUT"] ?? waitLimit));
  return profile;
}

export async function visit<Result>(url: string, visitor: Visitor, act: (page: Page) => Promise<Result>): Promise<Result> {
  const profile = await newProfile(visitor);
  const offences = await guard(profile, new URL(url).origin);
  const page = await profile.newPage();
  try {
    await page.goto(url);
    const result = await act(page);
    assert.equal(offences.length, 0, "the page has misbehaved");
    return result;
  } catch (cause) {
    const told = cause instanceof Error ? cause.stack : String(cause);
    throw new Error([told, ...offences, await evidence(page).catch(() => "the page is gone")].join("\n"));
  } finally {
    await profile.close();
  }
}

/** Returns a list that grows with everything that no page of ours may do. */
async function guard(profile: BrowserContext, origin: string): Promise<readonly string[]> {
  const offences: string[] = [];
  profile.on("weberror", (thrown) => offences.push(`page error: ${thrown.error().stack || thrown.error().message}`));
  profile.on("request", (request) => {
    const url = new URL(request.url());
    if (url.protocol !== "data:" && url.origin !== origin) offences.push(`foreign request: ${url}`);
  });
  profile.on("dialog", (dialog) => {
    if (dialog.type() !== "beforeunload") offences.push(`native dialog: ${dialog.message()}`);
    void dialog.accept();
  });
  await profile.addInitScript(() =>
    addEventListener("securitypolicyviolation", ({ violatedDirective, blockedURI }) =>
      reportError(new Error(`policy violation: ${violatedDirective} ${blockedURI}`)),
    ),
  );
  return offences;
}

async function evidence(page: Page): Promise<string> {
  const folder = join(root, ".build/logs");
  mkdirSync(folder, { recursive: true });
  const path = join(folder, `console-${Date.now()}.png`);
  await page.screenshot({ path });
  const text = (await page.locator("body").innerText()).replace(/\s*\n\s*/g, " | ");
  return `${page.url().slice(0, 200)} (${path}) reads: ${text.slice(0, 1500)}`;
}

/** Fails if axe finds anything in the page as it is now, or if the page scrolls sideways. */
export async function accessible(page: Page): Promise<void> {
  if (!(await page.evaluate(() => "axe" in window))) await page.evaluate(axe.source);
  const options: axe.RunOptions = { resultTypes: ["violations"], rules: { "target-size": { enabled: true } } };
  const violations = await page.evaluate<axe.Result[]>(`axe.run(${JSON.stringify(options)}).then((all) => all.violations)`);
  const findings = violations.map(({ id, nodes }) => `${id}: ${nodes[0]?.html.slice(0, 200)} ${nodes[0]?.failureSummary}`);
  assert.ok(findings.length === 0, findings.join("\n"));
  const excess = await page.evaluate(() => document.documentElement.scrollWidth - document.documentElement.clientWidth);
  assert.equal(excess, 0, `the page scrolls sideways by ${excess} px`);
}

/** Resolves when this text is visible. */
export function sees(within: Page | Locator, text: string | RegExp): Promise<void> {
  return within.getByText(text).filter({ visible: true }).first().waitFor();
}

const tabsMax = 200;

/** Presses Tab until `target` has the focus. Fails if the keyboard cannot reach it. */
export async function tabTo(target: Locator): Promise<void> {
  for (let tabs = 0; !(await target.evaluate((element) => element === document.activeElement)); tabs++) {
    assert.ok(tabs < tabsMax, `the keyboard does not reach ${target}`);
    await target.page().keyboard.press("Tab");
  }
}

/** Prints how long `act` takes. Times depend on the machine, so no test asserts one. */
export async function timed(what: string, act: () => Promise<unknown>): Promise<void> {
  const started = performance.now();
  await act();
  console.log(`MEASURED: ${what}: ${Math.round(performance.now() - started)} ms`);
}
