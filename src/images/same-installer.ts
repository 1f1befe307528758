/** Compares two installer references without querying a registry, which may be reachable only from the nodes. */
import { parseInstallerImage } from './urls.ts';

export type InstallerVerdict = 'same' | 'differs' | 'unknown';

/** Decides whether two references name the same installer. Assumes that the node already reports the wanted version and schematic or extensions. */
export function compareInstallers(installed: string, wanted: string): InstallerVerdict {
  if (![installed, wanted].some(isCustomInstaller)) return 'same';

  const one = splitReference(installed);
  const other = splitReference(wanted);
  if (one.digest !== undefined && other.digest !== undefined) return one.digest === other.digest ? 'same' : 'differs';

  // A mirror has another host, and may put a project before the path.
  if (!one.path.endsWith(other.path) && !other.path.endsWith(one.path)) return 'differs';
  if (one.tag === undefined || other.tag === undefined) return 'unknown';
  if (one.tag !== other.tag) return 'differs';

  // A tag may have moved since the install.
  return other.digest === undefined ? 'same' : 'unknown';
}

/** True if the installer is neither a factory image nor a stock release, so its content is unknown. */
export function isCustomInstaller(reference: string): boolean {
  return parseInstallerImage(reference).kind === 'custom';
}

function splitReference(reference: string): { path: string; tag: string | undefined; digest: string | undefined } {
  const [named = '', digest] = reference.split('@');
  const [path, tag] = named.replace(/^([^/]*[.:][^/]*|localhost)\//, '').split(':');
  return { path: `/${path}`, tag: tag ?? (digest === undefined ? 'latest' : undefined), digest };
}
