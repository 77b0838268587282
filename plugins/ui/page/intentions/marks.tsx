/** The small parts that the list, the form, the check and the topology share. */
import { displayName } from "../base/messages.ts";
import { useCatalog } from "../catalog/catalog.ts";
import { Icon } from "../parts/parts.ts";
import { t } from "./messages.ts";
import { type ActionOrL7, conditionsOf, type Intention, peerOf, type SourceAndDestination } from "./model.ts";
import { intentionHref } from "./store.ts";

const icons = { allow: "check", deny: "x", l7: "settings" };

/** `text` replaces the name of the action. */
export function IntentionActionBadge({ effect, text = t.actions[effect] }: { effect: ActionOrL7; text?: string }) {
  return (
    <span class={`state effect ${effect}`}>
      <Icon name={icons[effect]} />
      {text}
    </span>
  );
}

export const intentionEndText = (name: string, peer = ""): string =>
  (name === "*" ? t.allServices : displayName(name)) + (peer && t.ofPeer(displayName(peer)));

export const titleOf = ({ SourceName, DestinationName }: SourceAndDestination, peer = ""): string =>
  `${displayName(SourceName)}${peer && t.ofPeer(displayName(peer))} → ${displayName(DestinationName)}`;

export function IntentionLink({ intention }: { intention: Intention }) {
  return (
    <a class="link" href={intentionHref(intention, peerOf(intention))}>
      {titleOf(intention, peerOf(intention))}
    </a>
  );
}

/** The L7 permissions and the JWT requirement of an intention. */
export function Permissions({ intention: { Permissions: all = [], JWT } }: { intention: Intention }) {
  const providers = JWT?.Providers?.map(({ Name }) => displayName(Name)).join(", ");
  return (
    <>
      {providers && <p class="dim">{t.needsJwt(providers)}</p>}
      {all.length > 0 && (
        <div>
          <ol class="permissions">
            {all.map((permission, at) => (
              <li key={at}>
                <IntentionActionBadge effect={permission.Action} />
                <code>{conditionsOf(permission).map(displayName).join(", ")}</code>
              </li>
            ))}
          </ol>
          <p class="small dim">{t.firstMatch}</p>
        </div>
      )}
    </>
  );
}

const suggestionsMax = 500;
export const serviceDatalistId = "service-names";

/** Suggests the registered services to each field whose `list` is {@link serviceDatalistId}. */
export function ServiceDatalist() {
  const services = useCatalog().data?.services ?? [];
  const names = services.slice(0, suggestionsMax).map(({ name }) => name);
  return (
    <datalist id={serviceDatalistId}>
      {names.sort().map((name) => (
        <option key={name} value={name} />
      ))}
    </datalist>
  );
}
