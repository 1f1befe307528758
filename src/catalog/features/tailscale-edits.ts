/**
 * Which edits of its environment Tailscale ignores. tailscaled keeps its settings on disk. With TS_AUTH_ONCE, a node that is logged in gets only
 * its DNS setting, routes and host name at a start; without it, `tailscale up` refuses to drop a flag (tailscale/tailscale v1.102.5,
 * cmd/containerboot/tailscaled.go and cmd/tailscale/cli/up.go).
 */

/** Only this value withdraws the routes that a node has advertised. Without the variable they stay. */
export const NO_ROUTES = 'TS_ROUTES=';

/** The flags of `tailscale up` that an edit adds, changes or removes in vain. They have no values, which may be secret. */
export interface TailscaleEdit {
  /** Flags that count only at a login. */
  readonly ignored: readonly string[];
  /** Flags for which `tailscale up` fails, so that the service does not start. */
  readonly refused: readonly string[];
  /** The auth key changes, and is not used while the node stays logged in. */
  readonly hasUnusedKey: boolean;
}

/** The keyed digest of the value that Tailscale has kept, by flag. */
export type KeptFlags = Readonly<Record<string, string>>;

/** The flags that only the coordination server can grant, at a login. */
export const LOGIN_FLAGS: readonly string[] = ['--login-server', '--advertise-tags'];

/** The flags that are no setting of the node, and the one that containerboot applies at every start. */
const NOT_KEPT = /^--(reset|force-reauth|auth-?key|timeout|accept-risk|json|qr|accept-dns)$/;

/** Both arguments are lists of `NAME=value`. Undefined if the edit takes full effect. */
export function tailscaleEdit(before: readonly string[], after: readonly string[]): TailscaleEdit | undefined {
  const from = upFlags(before);
  const to = upFlags(after);
  const edited = [...new Set([...from.keys(), ...to.keys()])].filter(
    (flag) => from.get(flag) !== to.get(flag) && !NOT_KEPT.test(flag) && !isSetAtStart(flag, after),
  );
  const keyOf = (environment: readonly string[]): string | undefined =>
    valueIn(environment, 'TS_AUTHKEY') ?? valueIn(environment, 'TS_AUTH_KEY');
  const keys = [before, after].map(keyOf);
  const isRefused = (flag: string): boolean =>
    (!to.has(flag) && !to.has('--reset')) || (flag === '--login-server' && !to.has('--force-reauth'));
  const edit = logsInOnce(after)
    ? { ignored: edited, refused: [], hasUnusedKey: keys.every(Boolean) && keys[0] !== keys[1] }
    : { ignored: [], refused: edited.filter(isRefused), hasUnusedKey: false };

  return edit.ignored.length + edit.refused.length > 0 || edit.hasUnusedKey ? edit : undefined;
}

/**
 * The flags in which Tailscale differs from its environment after an edit, each with a digest of the value that it runs with. `kept` has those
 * from before the edit.
 */
export function flagsKeptAfter(
  { before, after }: Readonly<Record<'before' | 'after', readonly string[]>>,
  kept: KeptFlags,
  digest: (text: string) => string,
): KeptFlags {
  const from = upFlags(before);
  const to = upFlags(after);
  const edited = (tailscaleEdit(before, after)?.ignored ?? []).map(
    (flag) => [flag, digest(from.get(flag) ?? '')] as const,
  );
  const isTaken = (flag: string): boolean =>
    !logsInOnce(after) && (!LOGIN_FLAGS.includes(flag) || to.has('--force-reauth'));

  return Object.fromEntries(
    Object.entries({ ...Object.fromEntries(edited), ...kept }).filter(
      ([flag, value]) => !isTaken(flag) && value !== digest(to.get(flag) ?? ''),
    ),
  );
}

function logsInOnce(environment: readonly string[]): boolean {
  return /^(1|t|true)$/i.test(valueIn(environment, 'TS_AUTH_ONCE') ?? '');
}

/** True if the environment has no routes, neither as a variable nor as a flag. */
export function advertisesNothing(environment: readonly string[]): boolean {
  return valueIn(environment, 'TS_ROUTES') === undefined && !upFlags(environment).has('--advertise-routes');
}

/** True for an empty variable that is no oversight: the withdrawal of routes, or no key for a `tailscale up` that only resets the flags. */
export function isMeantEmpty(entry: string, environment: readonly string[]): boolean {
  if (entry !== 'TS_AUTHKEY=') return entry === NO_ROUTES;
  return valueIn(environment, 'TS_AUTH_ONCE') === 'false' && upFlags(environment).has('--reset');
}

function isSetAtStart(flag: string, environment: readonly string[]): boolean {
  return flag === '--advertise-routes' && valueIn(environment, 'TS_ROUTES') !== undefined;
}

/** A flag has one or two dashes, and its value follows `=` or a space. */
function upFlags(environment: readonly string[]): ReadonlyMap<string, string> {
  const flags = (valueIn(environment, 'TS_EXTRA_ARGS') ?? '').matchAll(
    /(?:^|\s)--?([\w-]+)(?:=(\S*)|\s+([^\s-]\S*))?/g,
  );
  return new Map([...flags].map(([, name, joined, apart]) => [`--${name}`, joined ?? apart ?? 'true']));
}

function valueIn(environment: readonly string[], name: string): string | undefined {
  return environment.findLast((entry) => entry.startsWith(`${name}=`))?.slice(name.length + 1);
}
