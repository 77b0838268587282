/** PreparedQuery.Execute, and ExecuteRemote, with which a server fails over. */
import type { Executed, Execution } from "../api/prepared-queries.ts";
import type { ReadOptions } from "../api/store.ts";
import type { CheckedInstance } from "../catalog/records.ts";
import type { PreparedQuery } from "../catalog/routing-records.ts";
import { Fields } from "../codec/fields.ts";
import { encodeList } from "../codec/msgpack.ts";
import type { AgentConfig } from "../config/config.ts";
import type { Clock } from "../ports/mod.ts";
import type { RpcHandler } from "../rpc/server.ts";
import { inTurns } from "../time/turns.ts";
import type { ListCall, NamedHandler } from "./method.ts";
import { decodeQuery, encodeQuery } from "./prepared-query.ts";
import { decodeQueryMeta, decodeQueryOptions, encodeQueryMeta, requestDatacenter } from "./query-options.ts";
import { decodeCheckedInstance, encodeCheckedInstance } from "./wire-records.ts";
import type { Struct } from "./wire-values.ts";

/** The agent that was asked first. "_agent" stands for its node. */
export type Asker = Pick<AgentConfig, "nodeName" | "datacenter">;

/** The part of an execution that applies in every datacenter. */
export type Extent = Pick<Execution, "limit" | "connect">;

export interface QueryExecutor {
  execute(execution: Execution, options: ReadOptions, asker: Asker): Promise<Executed>;
  /** Neither sorts nor fails over. A template must be filled in. */
  executeRemote(query: PreparedQuery, extent: Extent, options: ReadOptions): Promise<Executed>;
}

type ExecutionCall = ListCall<CheckedInstance, Executed>;

export function executionHandlers(queries: QueryExecutor, clock: Clock): readonly NamedHandler[] {
  const handler =
    (act: (args: Fields, extent: Extent, options: ReadOptions) => Promise<Executed>): RpcHandler =>
    async (args, { cancel }) => {
      const { consistency, token } = decodeQueryOptions(args);
      const extent = { limit: args.signed("Limit"), connect: args.flag("Connect") };
      const { meta, answer } = await act(args, extent, { consistency, token, datacenter: requestDatacenter(args), cancel });
      const { list } = await inTurns(clock, encodeList(answer.instances, { encodeItem: encodeCheckedInstance }));
      return {
        ...encodeQueryMeta(meta),
        Service: answer.service,
        Nodes: list,
        Shuffled: answer.isShuffled,
        DNS: { TTL: answer.dnsTtl },
        Datacenter: answer.datacenter,
        Failovers: answer.failovers,
      };
    };
  const execute = handler((args, extent, options) => {
    const [source, agent] = [args.fields("Source"), args.fields("Agent")];
    const execution = { ...extent, idOrName: args.text("QueryIDOrName"), near: source.text("Node"), sourceIp: source.text("Ip") };
    return queries.execute(execution, options, { nodeName: agent.text("Node"), datacenter: agent.text("Datacenter") });
  });
  const executeRemote = handler((args, ...rest) => queries.executeRemote(decodeQuery(args.fields("Query")), ...rest));
  return [
    ["PreparedQuery.Execute", execute],
    ["PreparedQuery.ExecuteRemote", executeRemote],
  ];
}

/** `datacenter` is the one that is asked; "" for the asker's. */
export function executeCall(execution: Execution, asker: Asker, datacenter = ""): ExecutionCall {
  const { idOrName, near = "", sourceIp = "" } = execution;
  return executionCall("PreparedQuery.Execute", execution, {
    QueryIDOrName: idOrName,
    Source: { Datacenter: datacenter, Node: near, Ip: sourceIp },
    Agent: { Datacenter: asker.datacenter, Node: asker.nodeName },
  });
}

/** Leaves out the query's secrets. The caller chooses the token of the call. */
export function executeRemoteCall(query: PreparedQuery, extent: Extent): ExecutionCall {
  return executionCall("PreparedQuery.ExecuteRemote", extent, { Query: encodeQuery({ ...query, id: "", token: "" }) });
}

function executionCall(method: string, { limit = 0, connect = false }: Extent, args: Struct): ExecutionCall {
  return {
    method,
    args: { ...args, Limit: limit, Connect: connect },
    field: "Nodes",
    decodeItem: (item) => decodeCheckedInstance(new Fields(item)),
    result: (instances, fields) => ({
      meta: decodeQueryMeta(fields),
      answer: {
        service: fields.text("Service"),
        instances,
        isShuffled: fields.flag("Shuffled"),
        dnsTtl: fields.fields("DNS").text("TTL"),
        datacenter: fields.text("Datacenter"),
        failovers: fields.signed("Failovers"),
      },
    }),
  };
}
