/** A Worker that counts what the platform bills. */
import { bundleWorker } from "./deployment.ts";

export interface Usage {
  /** The rows written to each table. The platform bills a call of `setAlarm` as one row. */
  readonly rows: Readonly<Record<"cells" | "deadlines" | "checkpoint" | "setAlarm", number>>;
  /** Includes the invocations of the alarm. */
  readonly requests: number;
  /** Milliseconds for which the agent ran. */
  readonly awake: number;
}

/**
 * `/usage` returns the usage since its last call, and does not touch the object. `/hours/N` sets
 * both clocks ahead. A check of the type "slow" takes 300 ms. The variable IDLE_TIME is
 * `idleTimeout`.
 */
export const meteredWorker = await bundleWorker(`import { Consul as Original } from "proconsul/edge";
  import worker from "./worker.js";

  const zero = () => ({ rows: { cells: 0, deadlines: 0, checkpoint: 0, setAlarm: 0 }, requests: 0, awake: 0 });
  let usage = zero();
  let awakeSince;
  function setAwake(isAwake) {
    if (awakeSince !== undefined) usage.awake += Date.now() - awakeSince;
    awakeSince = isAwake ? Date.now() : undefined;
  }

  let ahead = 0;
  for (const clock of [Date, performance]) {
    const now = clock.now.bind(clock);
    clock.now = () => now() + ahead;
  }

  const meter = {
    name: "meter",
    setup({ signal, addCheckType }) {
      setAwake(true);
      signal.addEventListener("abort", () => {
        setAwake(false);
        console.log("asleep");
      });
      addCheckType({
        name: "slow",
        allowRemoteRegistration: true,
        async run() {
          console.log("run begins");
          await scheduler.wait(300);
          console.log("run ends");
          return { status: "passing" };
        },
      });
    },
  };

  export class Consul extends Original {
    constructor(state, env) {
      const { storage } = state;
      const exec = storage.sql.exec.bind(storage.sql);
      storage.sql.exec = (query, ...values) => {
        const cursor = exec(query, ...values);
        if (cursor.rowsWritten > 0) usage.rows[/cells|deadlines|checkpoint/.exec(query)[0]] += cursor.rowsWritten;
        return cursor;
      };
      const setAlarm = storage.setAlarm.bind(storage);
      storage.setAlarm = (time) => {
        usage.rows.setAlarm++;
        return setAlarm(time);
      };
      super(state, env, { plugins: [meter], idleTimeout: env.IDLE_TIME });
    }
    alarm() {
      usage.requests++;
      return super.alarm();
    }
  }

  export default {
    fetch(request, env) {
      const [, verb, hours] = new URL(request.url).pathname.split("/");
      if (verb === "hours") {
        ahead = hours * 3600000;
        return new Response();
      }
      if (verb === "usage") {
        setAwake(awakeSince !== undefined);
        const response = Response.json(usage);
        usage = zero();
        return response;
      }
      usage.requests++;
      return worker.fetch(request, env);
    },
  };`);
