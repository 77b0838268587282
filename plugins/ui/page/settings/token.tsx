import { useLive } from "../base/live.ts";
import { displayName } from "../base/messages.ts";
import { href } from "../base/router.ts";
import { settings, signOut } from "../base/settings.ts";
import { minute } from "../base/time.ts";
import { readBounded } from "../kv/store/bounded.ts";
import { callWorker } from "../kv/worker/client.ts";
import { Button, FittedTable, Icon } from "../parts/parts.ts";
import { type Permission, permissionsMax, useMissingPermissions } from "../sign-in/access.ts";
import { t } from "./messages.ts";

/** Each action needs this access to all of these resources. */
const actions = [
  ["readCatalog", "read", "service", "node"],
  ["repair", "write", "service", "node"],
  ["readKeys", "read", "key"],
  ["changeKeys", "write", "key"],
  ["operate", "read", "operator"],
] as const;
const generalPermissions = actions.flatMap(([, Access, ...resources]) =>
  resources.map((Resource): Permission => ({ Resource, Access })),
);
const foldersMax = Math.floor((permissionsMax - generalPermissions.length) / 2);

export function Token() {
  const { data, error } = useLive<{ AccessorID: string; Description: string }>("acl/token/self", { every: minute });
  const isSignedIn = settings.token.value !== "";
  if (data === undefined && error === undefined) return null;
  if (error?.status === 401 && !isSignedIn) return <p class="dim">{t.noAcls}</p>;
  const name =
    data && `${displayName(data.Description) || t.token} · ${data.AccessorID.slice(0, 4)}…${data.AccessorID.slice(-4)}`;
  return (
    <div class="stack">
      <div class="row wrap">
        <div class="copy grow">
          <span class="cut">{name ?? (isSignedIn ? t.unconfirmed : t.noToken)}</span>
        </div>
        <a class="btn" href={href(["sign-in"])}>
          {isSignedIn ? t.change : t.signIn}
        </a>
        {isSignedIn && <Button onClick={signOut}>{t.signOut}</Button>}
      </div>
      <Permissions />
    </div>
  );
}

const readFolders = async (response: Response) =>
  callWorker("pickFolders", { json: await readBounded(response), count: foldersMax });

/** A token may not read its own rules, so the page asks about each action and each top folder. */
function Permissions() {
  const top = useLive("kv/", { query: { keys: true, separator: "/" }, read: readFolders, every: minute });
  const folders = top.data ?? [];
  const keyRights = generalPermissions.filter(({ Resource }) => Resource === "key");
  const lacking = useMissingPermissions([
    ...generalPermissions,
    ...folders.flatMap((Segment) => keyRights.map((right) => ({ ...right, Segment }))),
  ]);
  if (!lacking) return null;
  return (
    <section class="card">
      <FittedTable>
        <tbody>
          {actions.map((action) => (
            <Action key={action} action={action} lacking={lacking} folders={folders} />
          ))}
        </tbody>
      </FittedTable>
    </section>
  );
}

function Action({
  action,
  lacking,
  folders,
}: {
  action: (typeof actions)[number];
  lacking: readonly Permission[];
  folders: readonly string[];
}) {
  const [name, access, ...resources] = action;
  const lacks = (resource: string, segment = "") =>
    lacking.some(({ Resource, Access, Segment = "" }) => Resource === resource && Access === access && Segment === segment);
  const missing = resources.find((resource) => lacks(resource));
  const resource = missing ?? resources[0];
  const exceptions = resource === "key" ? folders.filter((folder) => lacks("key", folder) !== lacks("key")).map(displayName) : [];
  const isRefused = missing && exceptions.length === 0;
  return (
    <tr>
      <td class="max full">
        <span class="name">
          <Icon name={isRefused ? "x" : "check"} />
          <span class="cut">{t.actions[name]}</span>
        </span>
      </td>
      <td class={isRefused ? "" : "dim"}>
        {isRefused ? (
          <b>{t.notAllowed}</b>
        ) : exceptions.length === 0 ? (
          t.yes
        ) : (
          (missing ? t.onlyBelow : t.notBelow)(exceptions.join(", "))
        )}
      </td>
      <td class="fit mono faint no-phone optional-1">
        {resource === "operator"
          ? `operator = "${access}"`
          : `${resource}_prefix "${(missing && exceptions[0]) ?? ""}" ${access}`}
      </td>
    </tr>
  );
}
