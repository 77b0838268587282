/**
 * Consul in a page. scripts/playground.mjs builds it into one file.
 *
 *   page/   tour ─► terminal ─► shell/   consul, curl ─► loopback.ts ─┐
 *                                        dig ──────────► dns.ts ──────┼─► the agent of adapters/web
 *           frame ─► the web UI of plugins/ui ─────────► loopback.ts ─┘
 *
 * The agent, the commands and the web UI are the real ones. No request leaves the page.
 */
import { render } from "preact";
import { directoryInUse } from "../../core/ports/storage.ts";
import { AgentError, messageOf } from "../../core/types/errors.ts";
import { createClock } from "../web/clock.ts";
import { webCrypto } from "../web/crypto.ts";
import { createAgent, eraseData } from "../web/embed.ts";
import { webHost } from "../web/host.ts";
import { dnsInPage } from "./dns.ts";
import { clientOver, loopbackFetch } from "./loopback.ts";
import { lessonFiles } from "./page/lessons.ts";
import { Page } from "./page/page.tsx";
import { Session } from "./page/session.ts";
import { createFiles } from "./shell/files.ts";

const dataDir = "playground";
const clock = createClock();
const dns = dnsInPage(clock);
const ports = { http: 8500, dns: 8600, server: 8300, serf_lan: 8301 };
const options = { config: { node_name: "demo", ports }, plugins: [dns.plugin] };

let storageProblem: string | undefined;
const agent = await createAgent({ ...options, dataDir }).catch((error: unknown) => {
  storageProblem = explain(error);
  return createAgent(options);
});

const embeddedText = (id: string): string => JSON.parse(document.getElementById(id)!.textContent);

const fetchAgent = loopbackFetch(agent);
const session = new Session({
  host: webHost,
  clock,
  crypto: webCrypto,
  files: createFiles({ ...lessonFiles, LICENSE: embeddedText("licence-text") }),
  httpClient: clientOver(fetchAgent),
  askDns: dns.ask,
});
if (storageProblem !== undefined) session.print("hint", `${storageProblem}. This tab has an agent of its own, in memory.`);

function explain(error: unknown): string {
  return error instanceof AgentError && error.cause === directoryInUse
    ? "The playground is open in another tab"
    : messageOf(error);
}

async function startOver(): Promise<void> {
  // Neither failure needs a message here: the next start meets the same cause, and tells it.
  await agent.stop().catch(() => undefined);
  await eraseData(dataDir).catch(() => undefined);
  location.reload();
}

render(
  <Page
    session={session}
    consoleHtml={embeddedText("console-html")}
    isKept={storageProblem === undefined}
    fetchAgent={fetchAgent}
    startOver={startOver}
  />,
  document.getElementById("playground")!,
);
performance.mark("ready");
