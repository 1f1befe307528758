/** Prepares a rotation: generates new secrets in memory or resumes with stored ones, and provides the writer for the bundle. */
import { timeText } from '../../backup/names.ts';
import { IchorError } from '../../base/errors.ts';
import { wallClock } from '../../base/system.ts';
import { unfinishedRotation, type Operation, type Rotation } from '../../lifecycle/core/index.ts';
import { createNodeRenderer } from '../../observe/machine-config/render-nodes.ts';
import { encryptAge } from '../../secrets/age.ts';
import { renderBundle } from '../../secrets/bundle.ts';
import { protectedText, rewriteBundle } from '../../secrets/rewrite-bundle.ts';
import { beginRotation, pendingRotations, finishRotation, retirementsOf, skipOthers } from '../../secrets/rotation.ts';
import type { Cluster } from '../../spec/model.ts';
import { samplesFor } from '../../spec/node-features.ts';
import { SECRET_NAMES, type SecretChange, type SecretsBundle } from '../../talos/secrets-bundle.ts';
import { listBackups } from '../backups/backup-places.ts';
import type { Host } from '../environment/host.ts';
import type { Environment } from '../environment/environment.ts';
import { bundleCopyPath, writeBundleCopy } from './bundle-copies.ts';
import { backupRecipients, bundleFile } from './secrets.ts';
import { reportRecipients, warnIfDataKeyStays } from './file-access.ts';
import { NOTHING_CHANGED } from '../../base/no-change.ts';
import { oldestTalosOf } from '../../spec/node-features.ts';

/** A `Rotation` without its API connectors and credentials, which are added when the session opens. */
export type PreparedRotation = Omit<Rotation, 'talos' | 'talosCredentials' | 'kubernetes' | 'caPem'>;

interface RotationTarget {
  readonly cluster: Cluster;
  readonly environment: Environment;
}

/** Returns the bundle unchanged if the operation rotates nothing. Writes nothing. */
export async function prepareRotation(
  host: Host,
  site: RotationTarget,
  stored: SecretsBundle,
  { rotates }: Pick<Operation, 'rotates'>,
): Promise<{ readonly bundle: SecretsBundle; readonly rotation?: PreparedRotation }> {
  if (rotates === undefined) return { bundle: stored };

  const { secret: request, dropsOld } = rotates;
  const pendingRequest = stored.ichor?.rotation?.request;
  if (pendingRequest !== undefined && (pendingRequest !== request || dropsOld))
    throw unfinishedRotation(pendingRequest, 'another rotation cannot begin');

  const names = SECRET_NAMES.filter((name) => request === 'all' || name === request);
  const generation = { now: wallClock.date(), random: host.random, talos: oldestTalosOf(site.cluster) };
  const bundle =
    pendingRequest !== undefined || dropsOld ? stored : await beginRotation(stored, { request, names }, generation);
  const changes = dropsOld ? await droppableKeys(host, site, stored) : pendingRotations(bundle);
  const final = finishRotation(
    bundle,
    changes.map(({ id }) => id),
    generation.now,
  );
  const { copy, write } = await openBundleWriter(host, site, stored, bundle);

  return {
    bundle,
    rotation: {
      changes,
      file: site.cluster.secrets,
      copy,
      isResumed: pendingRequest !== undefined,
      skipped: stored.ichor?.rotation?.skipped ?? [],
      isSimulated: site.environment.simulated !== undefined,
      finalConfig: finalConfigs(site.cluster, final),
      store: (ids) => write(() => skipOthers(bundle, ids)),
      finish: (ids) => write((written) => finishRotation(written, ids, new Date(site.environment.clock.now()))),
      now: () => wallClock.date(),
      random: host.random,
    },
  };
}

interface BundleWriter extends Pick<Rotation, 'copy'> {
  /** Writes the backup copy before the bundle, so that every secret in the bundle also exists in a copy. */
  write(change: (written: SecretsBundle) => SecretsBundle): Promise<void>;
}

/** Rejects if `planned` cannot be written, so that the command fails before it shows the plan. */
async function openBundleWriter(
  host: Host,
  site: RotationTarget,
  stored: SecretsBundle,
  planned: SecretsBundle,
): Promise<BundleWriter> {
  const opened = { ...bundleFile(host, site.cluster), random: host.random };
  const file = () => ({ ...opened, now: wallClock.date() });
  const trial = await protectedText(file(), planned);
  const isEncrypted = trial.text !== renderBundle(planned);
  await reportRecipients(host, site.cluster.secrets);
  warnIfDataKeyStays(host, site.cluster.secrets, trial);
  const recipients = isEncrypted ? [] : await backupRecipients(host, site.cluster);
  const encrypt = async (bundle: SecretsBundle) =>
    isEncrypted
      ? (await protectedText(file(), bundle)).text
      : encryptAge(renderBundle(bundle), { recipients, armor: true });
  const copy = isEncrypted || recipients.length > 0 ? bundleCopyPath(site) : undefined;
  let written = stored;

  return {
    copy,
    async write(change) {
      const next = change(written);
      if (copy !== undefined) await writeBundleCopy(copy, await encrypt(next));
      await rewriteBundle(file(), written, next);
      written = next;
    },
  };
}

function finalConfigs(cluster: Cluster, bundle: SecretsBundle): Rotation['finalConfig'] {
  const render = createNodeRenderer(cluster, { bundle, features: samplesFor(cluster) });
  const configs = new Map(cluster.nodes.map((node) => [node.name, render(node).config]));
  return (node) => configs.get(node);
}

/** Returns the retired Secrets keys that no backup needs. Throws if backups still need every retired key. */
async function droppableKeys(
  host: Host,
  { cluster, environment }: RotationTarget,
  bundle: SecretsBundle,
): Promise<readonly SecretChange[]> {
  const retired = bundle.ichor?.retired ?? [];
  const oldest = retired.length === 0 ? undefined : (await listBackups(host, cluster, environment)).at(-1);
  if (oldest === undefined) return retirementsOf(bundle);

  // Add a second of tolerance: backup names are accurate only to the second, and a rotation takes a backup right after it retires a key.
  const unneededKeyNames = retired
    .filter(({ until }) => until !== undefined && Date.parse(until) < oldest.takenAt + 1_000)
    .map(({ name }) => name);
  if (unneededKeyNames.length > 0) return retirementsOf(bundle).filter(({ id }) => unneededKeyNames.includes(id));

  throw new IchorError(
    'refused',
    `the backup ${oldest.location} from ${timeText(oldest.takenAt)} still needs an old Secrets encryption key`,
    {
      hint: `${NOTHING_CHANGED} Run this again once the backups from before the rotation are deleted, by \`ichor backup prune\` or by hand.`,
    },
  );
}
