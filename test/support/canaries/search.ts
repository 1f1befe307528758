/** Finds canaries in what Ichor printed, wrote or sent, and decides which of them are leaks. */
import { gunzipSync } from 'node:zlib';
import { visibilityOf } from '../../../src/talos/settings/table.ts';
import { CANARY_PATTERN, type Canary, type Origin } from './planting.ts';
import { matchSettings, anyOf } from '../../../src/talos/settings/setting.ts';
import { HOSTNAME } from '../../../src/talos/settings/rows/network.ts';

/**
 * - `review`: what a command with the cluster file prints, and a saved plan. It may repeat the file's own clear text.
 * - `cluster file`: what an import writes for the user to commit.
 * - `other`: journals, state, caches, reports, Kubernetes objects, and what a command without the cluster file prints.
 */
export type Audience = 'review' | 'cluster file' | 'other';

export interface Sighting {
  /** The canary's text. */
  readonly text: string;
  readonly audience: Audience;
  /** The command only printed it, and had neither the reference nor a record of its former values. */
  readonly isPrintedUnknowingly?: boolean;
  /** The output, file or object. */
  readonly place: string;
  /** The stage of the test and the command after which the canary was there. */
  readonly occasion: string;
  readonly excerpt: string;
}

export function findCanaries(content: string | Buffer, where: Omit<Sighting, 'text' | 'excerpt'>): readonly Sighting[] {
  const sightings = new Map<string, Sighting>();

  for (const decoded of decodings(Buffer.from(content)))
    for (const { 0: match, index } of decoded.matchAll(CANARY_PATTERN)) {
      const text = match.toLowerCase();
      const excerpt = decoded.slice(Math.max(0, index - 70), index + match.length + 20).replaceAll(/[^!-~]+/g, ' ');
      if (!sightings.has(text)) sightings.set(text, { ...where, text, excerpt });
    }

  return [...sightings.values()];
}

/** The content as text, and what its gzip and base64 parts decode to, since neither hides a value. */
function decodings(content: Buffer, depth = 0): readonly string[] {
  const isGzip = content.length > 18 && content.readUIntBE(0, 3) === 0x1f_8b_08;
  const text = (isGzip ? gunzipSync(content) : content).toString('latin1');
  if (depth === 2) return [text];

  const encoded = new Set(text.match(/[\w+/-]{11,}/g));

  return [text, ...[...encoded].flatMap((part) => decodings(Buffer.from(part, 'base64'), depth + 1))];
}

/** Whether the rule of secrecy lets the canary appear for this audience. */
function mayAppear(canary: Canary, origin: Origin, sighting: Sighting): boolean {
  const { audience, isPrintedUnknowingly } = sighting;

  if (NAMES.is(canary)) return true;
  if (audience === 'cluster file') return isPublic(canary) && (origin !== 'reference' || !hasRecord(sighting));
  if (origin === 'reference') return isPrintedUnknowingly === true && isPublic(canary);

  return isPublic(canary) || (origin === 'clear' && audience === 'review');
}

/** An import of files cannot know what a reference has filled, and neither can one of values that were sent by hand. */
function hasRecord({ occasion }: Sighting): boolean {
  return occasion.startsWith('edited values: ichor import cluster');
}

/** Without a file, the names of the cluster and of its nodes come from the configs. No report can be read without them. */
const NAMES = anyOf(HOSTNAME, matchSettings('cluster.clusterName', 'KubeClusterConfig.clusterName'));

function isPublic(canary: Canary): boolean {
  return visibilityOf(canary) === 'public';
}

/** One line for each leaked canary, below the place where it was found. Empty if nothing leaked. */
export function describeLeaks(sightings: readonly Sighting[], canaries: readonly Canary[], origin: Origin): string {
  const byText = new Map(canaries.map((canary) => [canary.text, canary]));
  const linesByPlace = new Map<string, Map<string, string>>();

  for (const sighting of sightings) {
    const { text, place, occasion, excerpt } = sighting;
    const canary = byText.get(text);
    if (canary === undefined || mayAppear(canary, origin, sighting)) continue;

    const field = `${canary.document.split('/')[0]} ${canary.path}`;
    const group = place.replace(/\w{16}\.ndjson$/, '*.ndjson');
    const lines = linesByPlace.get(group) ?? new Map<string, string>();
    if (!lines.has(field)) lines.set(field, `  ${field} = ${text} (${occasion}): …${excerpt}…`);
    linesByPlace.set(group, lines);
  }

  return [...linesByPlace].flatMap(([place, lines]) => [`${place}:`, ...lines.values()]).join('\n');
}
