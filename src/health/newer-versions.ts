/** Describes a cluster that somebody has upgraded past its file. `ichor apply` is no cure for that, since it would downgrade. */
import { compareVersions, tryParseVersion } from '../catalog/version.ts';
import { ownerText, type VersionOwner } from '../kubernetes/version-owners.ts';
import type { Detection } from './rule.ts';
import type { With } from './needs.ts';

/** False if either text is no version. */
export function isNewer(version: string, than: string): boolean {
  const one = tryParseVersion(version);
  const other = tryParseVersion(than);
  return one !== undefined && other !== undefined && compareVersions(one, other) > 0;
}

export function aheadOfFile(
  { versionOwners }: With<'versionOwners'>,
  product: VersionOwner['product'],
  running: string,
  lines: readonly string[],
): Detection {
  return {
    message: `${product} is newer than the cluster file`,
    evidence: [...lines.slice(0, 1), ...versionOwners.filter((owner) => owner.product === product).map(ownerText)],
    remedy: `Pull the latest cluster file, or set \`${product.toLowerCase()}: ${running}\`.`,
  };
}
