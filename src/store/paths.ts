/** Locates the state directory for journals and locks, by the XDG Base Directory rules. */
import { join } from 'node:path';

export interface StateEnvironment {
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly homeDir: string;
}

export function stateDirectory(places: StateEnvironment): string {
  const given = places.env['XDG_STATE_HOME'];
  // A relative value is to be ignored (XDG Base Directory Specification).
  const base = given !== undefined && given.startsWith('/') ? given : join(places.homeDir, '.local', 'state');
  return join(base, 'ichor');
}

/** Turns a cluster or run name into a path segment. Unsafe names are hex-encoded. */
export function toPathSegment(name: string): string {
  return /^[A-Za-z0-9][A-Za-z0-9._-]{0,100}$/.test(name) ? name : `x${Buffer.from(name).toString('hex').slice(0, 200)}`;
}
