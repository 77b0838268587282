/** What a suite gets from a deployment. Each test file here starts one, and runs all suites. */
import { randomUUID } from "node:crypto";
import { type Client, type ClientOptions, createClient } from "../../adapters/client/mesh/mesh.ts";
import type { Cleanup } from "../support/harness.ts";
import { findNewestConsul, versionOf } from "../support/peer.ts";
import { consulCommand, type Finished, run } from "../support/program.ts";
import { waitFor } from "../support/wait-limit.ts";

/** The agent that programs call. */
export interface Target {
  /** Its URL. */
  readonly address: string;
  /** The program that runs it. */
  readonly agent: "proconsul" | "consul" | "edge";
  /** The program that runs its servers. */
  readonly servers: "proconsul" | "consul" | "edge";
  /** If true, the default policy is "deny". Otherwise, every user may do everything. */
  readonly hasAcls: boolean;
  /** A token that may do everything. */
  readonly adminToken: string;
  /** The name of the primary datacenter, if the agent is in another. */
  readonly primaryDatacenter?: string;
}

/** A program that uses the agent with one token. */
export interface User {
  readonly client: Client;
  /** What the `onError` of its clients has received. */
  readonly errors: readonly Error[];
  readonly token: string;
  /** The variables that point a child process to the agent, with the token. */
  readonly env: Record<string, string>;
  /** Runs the command `consul` to its end. */
  consul(args: readonly string[], options?: { readonly stdin?: string; readonly cwd?: string }): Promise<Finished>;
  /** Creates a further client with the same token. It is closed when the test ends. */
  createClient(options?: ClientOptions): Client;
}

interface RestrictedUser extends User {
  /**
   * Replaces the rules of the token. Resolves when the servers of the agent's datacenter have them.
   * The agent may still have the earlier ones in its cache.
   */
  setRules(rules: string): Promise<void>;
}

export interface Deployment extends Target {
  /** The node name of the agent, for rules such as `session "NODE"`. */
  readonly node: string;
  readonly datacenter: string;
  readonly admin: User;
  /** Creates a user whose token has exactly these rules. Its clients end with the test. */
  createUser(test: Cleanup, rules: string): Promise<RestrictedUser>;
}

export function hasConsul18Servers({ servers }: Target): boolean {
  return servers === "consul" && versionOf(findNewestConsul()) === "1.8";
}

/** False without ACLs, and for Consul before 1.11, which does not say that it has left out rows. */
export function marksHiddenRows(target: Target): boolean {
  return target.hasAcls && !hasConsul18Servers(target);
}

/** All tests share the deployment, so each one needs its own names for keys and services. */
export function uniqueName(start: string): string {
  return `${start}-${randomUUID().slice(0, 8)}`;
}

/** Resolves when the agent accepts writes. */
export async function connect(cleanup: Cleanup, target: Target): Promise<Deployment> {
  const admin = userOf(cleanup, target, target.adminToken);
  await untilSuccess(() => admin.client.kv.delete("ready"));

  type Self = { readonly Config: { readonly NodeName: string; readonly Datacenter: string } };
  const { Config } = await untilSuccess(() => admin.client.request<Self>("/v1/agent/self"));
  await waitFor(() => admin.client.request(`/v1/catalog/node/${Config.NodeName}`), Boolean);

  return {
    ...target,
    node: Config.NodeName,
    datacenter: Config.Datacenter,
    admin,
    async createUser(test, rules) {
      if (target.hasAcls) return createRestrictedUser(test, target, admin.client, rules);
      return { ...userOf(test, target, target.adminToken), setRules: () => Promise.reject(new Error("ACLs are off")) };
    },
  };
}

async function createRestrictedUser(test: Cleanup, target: Target, admin: Client, rules: string): Promise<RestrictedUser> {
  const put = <Body>(path: string, body: object) => admin.request<Body>(`/v1/acl/${path}`, { method: "PUT", body });
  // A secondary datacenter answers from its replica, which gets each record a moment later.
  const read = <Body>(path: string) => untilSuccess(() => admin.request<Body>(`/v1/acl/${path}`));

  const Name = uniqueName("policy");
  const { ID } = await put<{ ID: string }>("policy", { Name, Rules: rules });
  const { AccessorID, SecretID } = await put<{ AccessorID: string; SecretID: string }>("token", { Policies: [{ ID }] });
  await read(`policy/${ID}`);
  await read(`token/${AccessorID}`);

  return {
    ...userOf(test, target, SecretID),
    async setRules(Rules) {
      await put(`policy/${ID}`, { ID, Name, Rules });
      await waitFor(
        () => read<{ Rules?: string }>(`policy/${ID}`),
        (policy) => (policy.Rules ?? "") === Rules,
      );
    },
  };
}

function userOf(cleanup: Cleanup, { address }: Target, token: string): User {
  const errors: Error[] = [];
  const env = { CONSUL_HTTP_ADDR: address, CONSUL_HTTP_TOKEN: token };

  function createOwnClient(options?: ClientOptions): Client {
    const onError = (error: Error) => void errors.push(error);
    const client = createClient({ address, token, onError, handleSignals: false, shutdownDelay: 0, ...options });
    cleanup.after(() => client.close());
    return client;
  }

  return {
    client: createOwnClient(),
    errors,
    token,
    env,
    consul: (args, options) => run(...consulCommand(args), { ...options, env }),
    createClient: createOwnClient,
  };
}

/** Repeats `attempt` until it resolves. */
export async function untilSuccess<Result>(attempt: () => Promise<Result>): Promise<Result> {
  const settle = () => Promise.allSettled([attempt()]).then(([outcome]) => outcome);
  const outcome = await waitFor(
    settle,
    ({ status }) => status === "fulfilled",
    (last) => String((last as PromiseRejectedResult).reason),
  );
  return (outcome as PromiseFulfilledResult<Result>).value;
}
