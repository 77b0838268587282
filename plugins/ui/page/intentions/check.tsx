/** "May A call B, and why". The address holds the question as `source` and `destination`. */
import { useState } from "preact/hooks";
import { Card, Field } from "../access/fields.tsx";
import { displayName } from "../base/messages.ts";
import { route, setQuery } from "../base/router.ts";
import { Button, Failure } from "../parts/parts.ts";
import { IntentionActionBadge, IntentionLink, Permissions, serviceDatalistId } from "./marks.tsx";
import { t } from "./messages.ts";
import { applicableIntentions, effectOf, isSamePair, type SourceAndDestination } from "./model.ts";
import { intentionHref, isQueryableName, useCheck, useMatch } from "./store.ts";

export function Check() {
  const SourceName = route.value.query.get("source") ?? "";
  const DestinationName = route.value.query.get("destination") ?? "";
  const [form, setForm] = useState({ source: SourceName, destination: DestinationName });
  const source = form.source.trim();
  const destination = form.destination.trim();
  // Hide the result once the form differs from the submitted names.
  const isSubmitted = source !== "" && destination !== "" && source === SourceName && destination === DestinationName;
  const error = validateNames([source, destination]);
  return (
    <Card title={t.mayIt}>
      <form class="stack">
        {(["source", "destination"] as const).map((end) => (
          <Field
            key={end}
            label={t[end]}
            list={serviceDatalistId}
            value={form[end]}
            onInput={(name) => setForm({ ...form, [end]: name })}
          />
        ))}
        <p>
          <Button submits off={error} onClick={() => setQuery({ source, destination })}>
            {t.check}
          </Button>
        </p>
      </form>
      <div class="stack answer" role="status">
        {error === t.hasSlash && <p class="dim">{error}</p>}
        {isSubmitted && !error && <CheckResult pair={{ SourceName, DestinationName }} />}
      </div>
    </Card>
  );
}

function validateNames(names: readonly string[]): string | undefined {
  if (names.includes("")) return t.needsNames;
  if (names.includes("*")) return t.noWildcard;
  return names.every(isQueryableName) ? undefined : t.hasSlash;
}

function CheckResult({ pair }: { pair: SourceAndDestination }) {
  const matched = useMatch("destination", pair.DestinationName);
  const [deciding, ...overruled] = applicableIntentions(pair, matched.data ?? [], "destination");
  const checked = useCheck(deciding === undefined && (matched.data || matched.error) ? pair : undefined);
  const effect = deciding ? effectOf(deciding) : checked.data;
  if (!effect) return checked.error ? <Failure error={checked.error} /> : null;
  return (
    <>
      <p>
        <IntentionActionBadge
          effect={effect}
          text={t.checkResults[effect](displayName(pair.SourceName), displayName(pair.DestinationName))}
        />
      </p>
      {deciding ? (
        <p class="dim">
          {t.decidedBy[0]}
          <IntentionLink intention={deciding} />
          {t.decidedBy[1]}
          {t.withPrecedence(deciding.Precedence)}
        </p>
      ) : (
        <p class="dim">{matched.data ? t.byDefault : t.reasonUnknown}</p>
      )}
      {deciding && <Permissions intention={deciding} />}
      {overruled.length > 0 && (
        <ul class="small dim overruled">
          <li>{t.overruled}</li>
          {overruled.map((one) => (
            <li key={intentionHref(one)}>
              <IntentionLink intention={one} /> · {t.actions[effectOf(one)]} · {t.precedence} {one.Precedence}
            </li>
          ))}
        </ul>
      )}
      {matched.data && !(deciding && isSamePair(deciding, pair)) && (
        <p>
          <a class="link" href={intentionHref(pair)}>
            {t.createFor}
          </a>
        </p>
      )}
    </>
  );
}
