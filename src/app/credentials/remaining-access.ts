/** Names the ways in which a key that was removed from one file still reaches secrets. */
import { basename, resolve } from 'node:path';
import { keysOfFile } from '../../secrets/sops/key-names.ts';
import type { Cluster } from '../../spec/model.ts';
import { encryptableFilesOf } from '../../spec/secret-sources.ts';
import { sayWarning, type Host } from '../environment/host.ts';
import { readFluxKey } from './flux-key.ts';
import { clustersAmong, filesAround, smallText } from './surroundings.ts';

/** Call it once `file` is written without the `removed` keys. */
export async function reportRemainingAccess(host: Host, file: string, removed: readonly string[]): Promise<void> {
  if (removed.length === 0) return;

  const around = await filesAround(host, file);
  const { clusters, unread } = await clustersAmong(host, around);
  const rules: string[] = [];
  const others: string[] = [];

  for (const one of new Set([...around, ...clusters.flatMap(encryptableFilesOf)])) {
    const text = smallText(resolve(host.cwd, one));
    if (basename(one) === '.sops.yaml') {
      if (removed.some((key) => text.replaceAll(/(?:^|\s)#.*/g, '').includes(key))) rules.push(one);
    } else if (keysOfFile(text)?.keys.some((key) => removed.includes(key))) others.push(one);
  }

  const ways = [
    ...rules.map((one) => `a rule in ${one}: delete the key there`),
    ...(others.length > 0 ? [`${others.join(', ')}: run \`ichor secrets recipients FILE\` on each file listed`] : []),
    ...(await Promise.all(clusters.map((cluster) => waysInto(host, cluster, removed)))).flat(),
    ...unread.map((one) => `perhaps Flux's key or \`backup.recipients\` of ${one}, which does not load`),
  ];
  host.say(
    `Removed ${removed.join(', ')}. A removed key can still decrypt earlier commits and backups, so rotate the secrets themselves too (see docs/guide/secrets.md).`,
  );
  if (ways.length > 0)
    sayWarning(host, `a removed key still has access through:\n${ways.map((way) => `  - ${way}`).join('\n')}`);
}

async function waysInto(host: Host, cluster: Cluster, removed: readonly string[]): Promise<readonly string[]> {
  const ways: string[] = [];
  const { places = [], recipients = [] } = (await readFluxKey(host, cluster)) ?? {};

  // Removing Flux' own key is a step of its replacement.
  if (places.length > 0 && !removed.every((key) => recipients.includes(key)))
    ways.push(`Flux's key. If the removed key could ever decrypt ${places.join(' or ')}, give Flux a new key`);
  if (cluster.backup?.recipients?.some((key) => removed.includes(key)))
    ways.push(`\`backup.recipients\` of ${cluster.file}: delete the key there`);

  return ways;
}
