/** The keys and locks of the web shop. */
import type { Site } from "./site.ts";

export const limitsKey = "config/payments/limits.json";

export const limits = `{
  "currency": "EUR",
  "card": {
    "single": 2500,
    "daily": 8000,
    "3ds_above": 30
  },
  "sepa": {
    "enabled": true,
    "single": 15000
  },
  "wechat_pay": {
    "enabled": true,
    "note": "微信支付，仅限欧元区 🇪🇺"
  },
  "blocked_countries": ["KP", "SY"],
  "review_above": 12000,
  "contact": "team-money@example.com"
}`;

export const logo = Buffer.concat([Buffer.from("89504e470d0a1a0a", "hex"), Buffer.alloc(48 * 1024, 0xfe)]);

const folders = {
  "config/accounts": 9,
  "config/checkout": 31,
  "config/storefront": 52,
  "feature-flags": 87,
  sessions: 204,
  terraform: 6,
};

/** Writes about 400 keys. One of them, limits.json, gets five versions. */
export async function fillKeys(site: Site): Promise<void> {
  await site.put("/v1/operator/kv-history?all");
  const many = Object.entries(folders).flatMap(([folder, count]) =>
    Array.from({ length: count }, (_, at) => [`${folder}/entry-${at + 1}`, String(at)]),
  );
  await site.putKeys({
    ...Object.fromEntries(many),
    "config/payments/currencies.yaml": "# Accepted at the checkout\ndefault: EUR\naccepted:\n  - EUR\n  - CNY\n",
    "config/payments/maintenance-note.txt": "The ledger moves on Sunday.",
    "config/payments/providers.hcl": 'provider "adyen" {\n  timeout = "2s"\n  retries = 3\n}\n',
    "config/payments/receipt-logo.png": logo,
    "config/payments/费率表.json": '{"微信": 0.006}',
    motd: "Welcome to fra1",
    "🚀 launch-checklist": "1. Breathe",
  });
  const fourth = limits.replace("8000", "5000");
  const third = fourth.replace(/ {2}"blocked.*\n.*\n/, "");
  const second = third.replace("true", "false");
  for (const version of [JSON.stringify(JSON.parse(second)), second, third, fourth, limits])
    await site.putKeys({ [limitsKey]: version });
}

/** Lets `Node` hold two locks, and both slots of a semaphore for which a third session waits. */
export async function fillLocks(site: Site, Node: string): Promise<void> {
  const hold = async (Name: string, TTL: string, key: (session: string) => string, flags = "0"): Promise<string> => {
    const { ID } = await site.put<{ ID: string }>("/v1/session/create", { Name, Node, TTL, Checks: [], NodeChecks: [] });
    await site.put(`/v1/kv/${encodeURI(key(ID))}?acquire=${ID}&flags=${flags}`, Name);
    return ID;
  };
  await hold("payments leader", "1h", () => "service/payments/leader");
  await hold("每日对账", "2h", () => "cron/订单/每日对账");
  // Consul's client library marks the keys of a semaphore with this number.
  const flags = "16210313421097356768";
  const contend = (name: string) => hold(name, "1h", (session) => `service/transcoder/${session}`, flags);
  const Holders = { [await contend("transcoder 1")]: true, [await contend("transcoder 2")]: true };
  await contend("transcoder 3");
  await site.put(`/v1/kv/service/transcoder/.lock?flags=${flags}`, { Limit: 2, Holders });
}
