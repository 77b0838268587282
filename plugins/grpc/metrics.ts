/** Counts connections and calls. Consul's label for gRPC on the server port is "internal". */
import type { Metrics } from "../../core/ports/mod.ts";

type Counter = ReturnType<Metrics["counter"]>;
type Gauge = ReturnType<Metrics["gauge"]>;

export class GrpcMetrics {
  readonly connections: OpenCount;
  readonly streams: OpenCount;
  readonly requests: Counter;

  constructor(metrics: Metrics) {
    const labels = { server_type: "internal" };
    this.connections = new OpenCount(
      metrics.counter("grpc.server.connection.count", labels),
      metrics.gauge("grpc.server.connections", labels),
    );
    this.streams = new OpenCount(
      metrics.counter("grpc.server.stream.count", labels),
      metrics.gauge("grpc.server.streams", labels),
    );
    this.requests = metrics.counter("grpc.server.request.count", labels);
  }

  emitGauges(): void {
    this.connections.emitGauge();
    this.streams.emitGauge();
  }
}

/** How many connections or streams were opened, and how many of them are still open. */
class OpenCount {
  readonly #opened: Counter;
  readonly #gauge: Gauge;
  #open = 0;

  constructor(opened: Counter, gauge: Gauge) {
    this.#opened = opened;
    this.#gauge = gauge;
  }

  /** Counts a connection or stream as open until `ended` settles. */
  track<Result>(ended: Promise<Result>): Promise<Result> {
    this.#opened.add(1);
    this.#open++;
    return ended.finally(() => this.#open--);
  }

  emitGauge(): void {
    this.#gauge.set(this.#open);
  }
}
