/** PreparedQuery.Execute, and ExecuteRemote, with which a server fails over. */
import {
  type CheckedInstance,
  decodeCheckedInstance,
  decodeQuery,
  decodeQueryMeta,
  decodeQueryOptions,
  encodeCheckedInstance,
  encodeList,
  encodeQuery,
  encodeQueryMeta,
  type Executed,
  type Execution,
  Fields,
  type ListCall,
  type PreparedQuery,
  type ReadOptions,
  requestDatacenter,
  type RpcHandler,
  type RpcMethod,
  type Struct,
} from "../../core/agent/internal.ts";
import { type AgentConfig, type Clock, inTurns } from "../../core/plugin/mod.ts";

/** The agent that was asked first. "_agent" stands for its node. */
export type Asker = Pick<AgentConfig, "nodeName" | "datacenter">;

/** The part of an execution that applies in every datacenter. */
export type Extent = Pick<Execution, "limit" | "connect">;

export interface ExecutionHandler {
  execute(execution: Execution, options: ReadOptions, asker: Asker): Promise<Executed>;
  /** Neither sorts nor fails over. A template must be filled in. */
  executeRemote(query: PreparedQuery, extent: Extent, options: ReadOptions): Promise<Executed>;
}

type ExecutionCall = ListCall<CheckedInstance, Executed>;

export function executionMethods(queries: ExecutionHandler, clock: Clock): readonly RpcMethod[] {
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
    { name: "PreparedQuery.Execute", needs: "store", handle: execute },
    { name: "PreparedQuery.ExecuteRemote", needs: "store", handle: executeRemote },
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
