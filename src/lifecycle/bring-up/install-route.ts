/** Decides how a blank machine gets the file's Talos from the one that it has booted (docs/design/38). Pure. */
import { INSTALLS_ANY_TALOS } from '../../catalog/boot.ts';
import { compareVersions, isAtLeastMinor, minorOf } from '../../catalog/version.ts';
import {
  earlierReleases,
  isBeyondTables,
  isNewerThanCatalogue,
  NEWEST,
  OLDEST,
  releaseWithTables,
  supportsKubernetes,
} from '../../catalog/versions.ts';
import type { WantedConfig } from '../../observe/machine-config/wanted-config.ts';
import { validationModeFor } from '../../render/verify.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { decodeDocuments } from '../../talos/documents/decode.ts';
import { pathText } from '../../talos/documents/finding.ts';
import { documentTable } from '../../talos/documents/tables.ts';
import { validateConfig } from '../../talos/validate/validate.ts';
import { installsToDisk } from '../volumes/index.ts';
import { installerConfigs } from './installer-configs.ts';
import { configFor } from './older-install.ts';
import { whyLinksAreLost } from './stored-links.ts';

export type InstallRoute =
  /** `install-first` sends the config to the installed Talos, and `old-form` sends it in the form of the medium. */
  { readonly kind: 'direct' | 'install-first' | 'old-form' } | { readonly kind: 'none'; readonly why: string };

interface Arrival {
  readonly node: NodeSpec;
  readonly wanted: WantedConfig | undefined;
  /** The version with which the node joins, if that is older than the file's. */
  readonly kubernetes?: string;
}

export function routeFrom(medium: string, { node, wanted, kubernetes = node.kubernetes }: Arrival): InstallRoute {
  const config = wanted?.config ?? '';
  const kinds = unknownKinds(config, medium);
  const isBehind = installsToDisk(node) && !isAtLeastMinor(medium, minorOf(node.talos));
  if (!isBehind && kinds.length === 0) return { kind: 'direct' };

  const more = kinds.length > 3 ? ` and ${kinds.length - 3} more` : '';
  const ignorance = kinds.length === 0 ? undefined : `it does not know ${kinds.slice(0, 3).join(', ')}${more}`;
  if (!installsToDisk(node) || compareVersions(medium, node.talos) >= 0) return { kind: 'none', why: ignorance ?? '' };
  if (isAtLeastMinor(medium, INSTALLS_ANY_TALOS)) {
    const why = whyNotInstalledFirst(medium, node, config);
    return why === undefined ? { kind: 'install-first' } : { kind: 'none', why };
  }

  const hasTables = isAtLeastMinor(medium, OLDEST.minor);
  const why = ignorance ?? (hasTables ? unknownSetting(config, medium) : undefined);
  const hasForm = why !== undefined && hasTables && configFor(medium, wanted) !== undefined;
  if (why !== undefined && !hasForm) return { kind: 'none', why };
  if (!supportsKubernetes(medium, kubernetes))
    return { kind: 'none', why: `it does not support Kubernetes ${kubernetes}` };

  return { kind: hasForm ? 'old-form' : 'direct' };
}

/** The oldest minor of Talos that installs the node, as every later one does. */
export function oldestMedium(arrival: Arrival): string {
  const earlier = earlierReleases(arrival.node.talos);
  const firstUseless = earlier.findIndex((medium) => routeFrom(medium, arrival).kind === 'none');
  const useful = firstUseless === -1 ? earlier : earlier.slice(0, firstUseless);

  return minorOf(useful.at(-1) ?? arrival.node.talos);
}

function whyNotInstalledFirst(medium: string, { platform }: NodeSpec, config: string): string | undefined {
  const { active } = installerConfigs(config, medium, '/dev/sda');
  const [error] = validateConfig(active, { talos: medium, mode: validationModeFor(platform) }).errors;

  // A later patch release may know what the tables lack, and a dry run asks it before the install.
  const unknown =
    isAtLeastMinor(medium, NEWEST.minor) && isBeyondTables(medium) ? undefined : unknownSetting(active, medium);

  return (
    unknown ?? (error && `it refuses a setting that the install needs: ${error.message}`) ?? whyLinksAreLost(config)
  );
}

function unknownSetting(config: string, talos: string): string | undefined {
  const { problems, notices } = decodeDocuments(config, talos);
  const [first] = [...problems, ...notices];
  return first?.document && `it does not know ${[first.document.kind, pathText(first.path)].join(' ').trim()}`;
}

/** The kinds of the config's documents that this Talos does not know. Each document has `kind:` at the start of a line. */
export function unknownKinds(config: string, talos: string): readonly string[] {
  if (isNewerThanCatalogue(talos)) return [];

  const written = [...config.matchAll(/^kind: (\w+)$/gm)].flatMap(([, kind]) => kind ?? []);
  // For a Talos older than the catalogue, use the oldest table: a kind missing there is missing in older versions too.
  const { kinds } = documentTable((isAtLeastMinor(talos, OLDEST.minor) ? releaseWithTables(talos) : OLDEST).minor);

  // A newer Talos patch release may know kinds that the table lacks, but not kinds that a later minor version introduced.
  const mayBeNew = (kind: string): boolean => isBeyondTables(talos) && !documentTable(NEWEST.minor).kinds.has(kind);
  return [...new Set(written)].filter((kind) => !kinds.has(kind) && !mayBeNew(kind));
}
