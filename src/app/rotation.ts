/** Prepares a rotation for a run: makes the new secrets in memory, or takes up those that an earlier run has stored, and writes the bundle. */
import { IchorError } from '../base/errors.ts';
import { wallClock } from '../base/system.ts';
import type { Rotation } from '../lifecycle/actions/rotation-tools.ts';
import { createNodeRenderer } from '../lifecycle/machine-config/render-nodes.ts';
import type { Operation } from '../lifecycle/runner/operation.ts';
import { protectedText, rewriteBundle } from '../secrets/rewrite-bundle.ts';
import { beginRotation, changesOf, finishRotation, skipOthers, retirementsOf } from '../secrets/rotation.ts';
import type { Cluster } from '../spec/model.ts';
import { samplesFor } from '../spec/node-features.ts';
import { SECRET_NAMES, type SecretChange, type SecretsBundle } from '../talos/secrets-bundle.ts';
import type { Host } from './host.ts';
import { bundleFile } from './secrets.ts';
import type { Surroundings } from './surroundings.ts';
import { listBackups } from './backup-places.ts';
import { timeText } from '../backup/names.ts';
import { unfinishedRotation } from '../lifecycle/checks/bundle.ts';

/** The session adds the connections. */
export type PreparedRotation = Omit<Rotation, 'talos' | 'talosCredentials' | 'kubernetes' | 'caPem'>;

interface Site {
  readonly cluster: Cluster;
  readonly surroundings: Surroundings;
}

/** For an operation that rotates nothing, the bundle as it is. Writes nothing. */
export async function prepareRotation(
  host: Host,
  site: Site,
  stored: SecretsBundle,
  { rotates }: Pick<Operation, 'rotates'>,
): Promise<{ readonly bundle: SecretsBundle; readonly rotation?: PreparedRotation }> {
  if (rotates === undefined) return { bundle: stored };
  const { secret: request, dropsOld } = rotates;
  const begun = stored.ichor?.rotation?.request;
  if (begun !== undefined && (begun !== request || dropsOld))
    throw unfinishedRotation(begun, 'another rotation cannot begin');
  const names = SECRET_NAMES.filter((name) => request === 'all' || name === request);
  const making = { now: wallClock.date(), random: host.random };
  const bundle = begun !== undefined || dropsOld ? stored : await beginRotation(stored, { request, names }, making);
  const changes = dropsOld ? await droppableKeys(host, site, stored) : changesOf(bundle);
  const file = bundleFile(host, site.cluster);
  const final = finishRotation(
    bundle,
    changes.map(({ id }) => id),
    making.now,
  );
  // A bundle that cannot be written is found before the plan is shown.
  await protectedText({ ...file, ...making }, bundle);
  let written = stored;
  const write = async (next: SecretsBundle): Promise<void> => {
    await rewriteBundle({ ...file, ...making, now: wallClock.date() }, written, next);
    written = next;
  };
  return {
    bundle,
    rotation: {
      changes,
      file: site.cluster.secrets,
      isResumed: begun !== undefined,
      skipped: stored.ichor?.rotation?.skipped ?? [],
      isSimulated: site.surroundings.simulated !== undefined,
      finalConfig: finalConfigs(site.cluster, final),
      store: (ids) => write(skipOthers(bundle, ids)),
      finish: (ids) => write(finishRotation(written, ids, new Date(site.surroundings.clock.now()))),
      now: () => wallClock.date(),
      random: host.random,
    },
  };
}

function finalConfigs(cluster: Cluster, bundle: SecretsBundle): Rotation['finalConfig'] {
  const render = createNodeRenderer(cluster, { bundle, features: samplesFor(cluster) });
  const configs = new Map(cluster.nodes.map((node) => [node.name, render(node).config]));
  return (node) => configs.get(node);
}

/** The retired Secrets keys that no backup needs. Refuses when backups need all of them. */
async function droppableKeys(
  host: Host,
  { cluster, surroundings }: Site,
  bundle: SecretsBundle,
): Promise<readonly SecretChange[]> {
  const retired = bundle.ichor?.retired ?? [];
  const oldest = retired.length === 0 ? undefined : (await listBackups(host, cluster, surroundings)).at(-1);
  if (oldest === undefined) return retirementsOf(bundle);
  const free = retired
    .filter(({ until }) => until !== undefined && Date.parse(until) < oldest.takenAt)
    .map(({ name }) => name);
  if (free.length > 0) return retirementsOf(bundle).filter(({ id }) => free.includes(id));
  throw new IchorError(
    'refused',
    `the backup ${oldest.location} of ${timeText(oldest.takenAt)} needs an old Secrets key`,
    {
      hint: 'Nothing was changed. Run this again when `ichor backup prune`, or you, have deleted the backups from before the rotation.',
    },
  );
}
