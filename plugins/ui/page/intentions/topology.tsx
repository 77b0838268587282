/**
 * The upstreams and downstreams of a service. The catalog has the calls that proxies declare. The
 * agent adds those that it infers, such as the calls of native services; Consul 1.8 cannot.
 */
import { useMemo } from "preact/hooks";
import { type LiveResult, useLive } from "../base/live.ts";
import { displayName, formatCount } from "../base/messages.ts";
import { datacenter, href } from "../base/router.ts";
import { Card } from "../catalog/detail.tsx";
import { type Catalog, compareNames, healthyCountOf, type Service } from "../catalog/model.ts";
import { useShownHealth } from "../catalog/warnings.ts";
import { HealthIcon, Icon } from "../parts/parts.ts";
import { useDenied } from "../sign-in/access.ts";
import { IntentionActionBadge, IntentionLink } from "./marks.tsx";
import { t } from "./messages.ts";
import {
  type Action,
  applicableIntentions,
  declaredNeighbours,
  effectOf,
  type Intention,
  isSamePair,
  type SourceAndDestination,
  type UpstreamOrDownstream,
} from "./model.ts";
import { intentionHref, isQueryableName, useCheck, useMatch } from "./store.ts";

type Summary = { readonly Name: string; readonly Datacenter?: string; readonly PeerName?: string };
type Inferred = Readonly<Record<"Upstreams" | "Downstreams", readonly Summary[] | null>>;

/** The agent reads all instances for an answer, and a changed intention does not wake it. */
const inferenceInterval = 10_000;
const neighboursMax = 100;

export function Topology({ service, catalog }: { service: Service; catalog: Catalog }) {
  const { name } = service;
  const kind = service.instances[0]?.record.Kind === "ingress-gateway" ? "ingress-gateway" : "";
  const path = `internal/ui/service-topology/${encodeURIComponent(name)}`;
  const inferred = useLive<Inferred>(path, { query: { kind }, every: inferenceInterval });
  const declared = useMemo(() => declaredNeighbours(name, catalog.services, datacenter.value), [name, catalog]);
  const services = useMemo(() => new Map(catalog.services.map((one) => [one.name, one])), [catalog]);
  const isPartial = [useDenied("service"), useDenied("node")].includes(true);
  const shownHealth = useShownHealth();
  const common = { isPartial, centre: name, services };
  return (
    <div class="stack">
      <div class="topology">
        <Side {...common} by="destination" neighbours={joined(declared.downstreams, inferred.data?.Downstreams)} />
        <div class="centre" aria-hidden="true">
          <Icon name="arrow" />
          <b class="card pad state">
            <HealthIcon health={shownHealth(service)} />
            <span class="whole">{displayName(name)}</span>
          </b>
          <Icon name="arrow" />
        </div>
        <Side {...common} by="source" neighbours={joined(declared.upstreams, inferred.data?.Upstreams)} />
      </div>
      <p class="small dim">
        {t.declaredOnly} {(inferred.data === null || inferred.error) && t.noInference}{" "}
        <a class="link" href={href(["intentions"], { q: name })}>
          {t.intentionsOf(displayName(name))}
        </a>
      </p>
    </div>
  );
}

function joined(
  declared: readonly UpstreamOrDownstream[],
  summaries: readonly Summary[] | null | undefined,
): UpstreamOrDownstream[] {
  const known = new Set(declared.filter(({ elsewhere }) => !elsewhere).map(({ name }) => name));
  const further = (summaries ?? [])
    .filter(
      ({ Name, Datacenter, PeerName }) => !known.has(Name) && !PeerName && (Datacenter || datacenter.value) === datacenter.value,
    )
    .map(({ Name }) => ({ name: Name, inferred: true }));
  return [declared, further].flatMap((some) => some.toSorted((a, b) => compareNames(a.name, b.name)));
}

interface SideProps {
  readonly centre: string;
  /** True if the token may not read all proxies. */
  readonly isPartial: boolean;
  /** Whether the central service is the source or the destination of these calls. */
  readonly by: "source" | "destination";
  readonly neighbours: readonly UpstreamOrDownstream[];
  readonly services: ReadonlyMap<string, Service>;
}

function Side({ centre, isPartial, by, neighbours, services }: SideProps) {
  const matched = useMatch(by, centre);
  const calls = neighbours.slice(0, neighboursMax).map((neighbour) => {
    const [SourceName, DestinationName] = by === "source" ? [centre, neighbour.name] : [neighbour.name, centre];
    const pair = { SourceName, DestinationName };
    return { neighbour, pair, deciding: applicableIntentions(pair, matched.data ?? [], by)[0] };
  });
  // One call without an intention tells the default policy for all. The token must be able to read
  // its destination, which is certain for one in the catalog.
  const undecided = calls.filter(
    (call) => matched.data && !call.deciding && !call.neighbour.elsewhere && isQueryableName(call.neighbour.name),
  );
  const fallback = useCheck((undecided.find(({ pair }) => services.has(pair.DestinationName)) ?? undecided[0])?.pair).data;
  return (
    <Card title={t.sides[by]} beside={<span class="faint small">{formatCount(neighbours.length)}</span>}>
      {calls.length === 0 && !isPartial && <p class="pad dim">{t.noNeighbour[by](displayName(centre))}</p>}
      <ul class="calls" aria-label={t.sides[by]}>
        {calls.map(({ neighbour, ...call }) => (
          <li key={JSON.stringify(neighbour)}>
            {neighbour.elsewhere ? (
              <Elsewhere name={neighbour.name} remote={neighbour.elsewhere} />
            ) : (
              <>
                <Local neighbour={neighbour} service={services.get(neighbour.name)} />
                <Verdict {...call} matched={matched} fallback={fallback} />
              </>
            )}
          </li>
        ))}
      </ul>
      {isPartial && <p class="pad small dim">{t.callsHidden}</p>}
      {neighbours.length > calls.length && <p class="pad small dim">{t.firstOf(calls.length, neighbours.length)}</p>}
    </Card>
  );
}

function Local({ neighbour: { name, inferred }, service }: { neighbour: UpstreamOrDownstream; service: Service | undefined }) {
  const shownHealth = useShownHealth();
  return (
    <div class="row wrap">
      <HealthIcon health={service ? shownHealth(service) : "lost"} spoken />
      <a class="whole medium" href={href(["services", name, "topology"])}>
        {displayName(name)}
      </a>
      {inferred && <span class="tag">{t.inferred}</span>}
      <span class="small dim end">{service ? t.healthy(healthyCountOf(service), service.instances.length) : t.unregistered}</span>
    </div>
  );
}

function Elsewhere({ name, remote }: { name: string; remote: NonNullable<UpstreamOrDownstream["elsewhere"]> }) {
  const address = {
    query: href(["config", "queries"], { q: name }),
    datacenter: href(["services", name, "topology"], {}, remote.name),
    peer: undefined,
  }[remote.kind];
  return (
    <>
      <div class="row">
        <HealthIcon health="lost" spoken />
        {address ? (
          <a class="whole medium" href={address}>
            {displayName(name)}
          </a>
        ) : (
          <span class="whole medium">{displayName(name)}</span>
        )}
      </div>
      <p class="small dim">{t.elsewhere[remote.kind](displayName(remote.name))}</p>
    </>
  );
}

interface VerdictProps {
  readonly pair: SourceAndDestination;
  readonly deciding: Intention | undefined;
  readonly matched: LiveResult<unknown>;
  readonly fallback: Action | null | undefined;
}

function Verdict({ pair, deciding, matched, fallback }: VerdictProps) {
  if (!matched.data) {
    const isDenied = matched.error?.status === 403;
    return <p class="small dim">{isDenied ? t.verdictDenied : (matched.error || matched.data === null) && t.verdictUnknown}</p>;
  }
  const effect = deciding ? effectOf(deciding) : fallback;
  return (
    <p class="row wrap small dim">
      {effect && <IntentionActionBadge effect={effect} text={t.verdicts[effect]} />}
      <span>{deciding ? [t.byIntention, <IntentionLink key="link" intention={deciding} />] : t.byDefaultPolicy}</span>
      {!(deciding && isSamePair(deciding, pair)) && (
        <a class="link end" href={intentionHref(pair)}>
          {t.createShort}
        </a>
      )}
    </p>
  );
}
