/** Finds the mounts that a step changes through settings other than volume documents: `machine.disks`, and the kubelet's `extraMounts`. */
import { IchorError } from '../../../base/errors.ts';
import { fieldsOf } from '../../../base/record.ts';
import { cleanPath } from '../../../kubernetes/drain/pods.ts';
import { nodeIn, valueOf } from '../../../observe/facts/observation.ts';
import { configOf } from '../../../render/configured.ts';
import { configValues } from '../../../talos/config-values.ts';
import { openNode } from '../step/change-node.ts';
import { readRunningConfig } from '../step/send-config.ts';
import type { StepContext } from '../step/step-context.ts';
import { sends } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';
import type { Place } from './claim-places.ts';
import { type SettingName, nameOfSpelling, isSameSetting } from '../../../talos/settings/setting.ts';
import { KUBELET_MOUNTS } from '../../../talos/settings/rows/kubelet.ts';
import { MACHINE_DISKS } from '../../../talos/settings/rows/storage.ts';

export interface ChangedMount extends Place {
  /** Follows "the data": `is unmounted`. */
  readonly fate: string;
  /** Only the kubelet's view changes, and it needs none of a pod's plain host folder. */
  readonly isOfKubelet?: true;
}

interface Mount {
  /** This entry of the config declares the mount, such as `machine.disks[0]`. */
  readonly setting: SettingName;
  readonly source: string;
  readonly path: string;
}

/** Calls the node only if the step sends such a setting. */
export async function readConfiguredMounts(
  step: Step,
  access: Pick<StepContext, 'cluster' | 'reach' | 'observation' | 'signal'>,
): Promise<readonly ChangedMount[]> {
  const { cluster, observation } = access;
  const spec = cluster.nodes.find(({ name }) => name === step.node);
  const seen = nodeIn(observation, step.node ?? '');
  const differences = (seen && valueOf(seen.facts.config))?.differences ?? [];
  const sent = [MACHINE_DISKS, KUBELET_MOUNTS].filter((list) =>
    differences.some((difference) => list.has(difference) && sends(step, difference)),
  );
  if (spec === undefined || sent.length === 0) return [];

  const node = await openNode(spec.name, access);
  if (node === undefined) throw new IchorError('unreachable', `${spec.name} does not answer`);

  const mountsIn = (documents: readonly unknown[] = []): readonly Mount[] =>
    documents.flatMap(mountsOf).filter(({ setting }) => sent.some((list) => list.has(setting)));
  const running = mountsIn(configValues(await readRunningConfig(node)));
  const wanted = mountsIn(configOf(cluster, spec)?.documents?.());
  const stays = ({ setting }: Mount): boolean =>
    differences.some(
      (difference) => isSameSetting(difference, setting) && difference.change === 'removed' && !sends(step, difference),
    );
  const gone = missingFrom(wanted, running).filter((mount) => !stays(mount));

  // A folder that is bound to its own path shows the kubelet what pods have had there all along.
  const added = missingFrom(running, wanted).filter(({ source, path }) => source !== path);
  return [
    ...gone.filter((mount) => !isBoundAnyway(mount, wanted)).map((mount) => changedMount(mount, true)),
    ...added
      .filter(({ path }) => !gone.some((removed) => removed.path === path && removed.source !== path))
      .map((mount) => changedMount(mount, false)),
  ];
}

function missingFrom(others: readonly Mount[], mounts: readonly Mount[]): readonly Mount[] {
  return mounts.filter(({ source, path }) => !others.some((other) => other.source === source && other.path === path));
}

/** Talos binds /var/mnt into the kubelet by itself. */
function isBoundAnyway({ source, path }: Mount, wanted: readonly Mount[]): boolean {
  const bound = ['/var/mnt', ...wanted.flatMap((mount) => (mount.source === mount.path ? mount.path : []))];
  return source === path && bound.some((folder) => `${path}/`.startsWith(`${folder}/`));
}

function changedMount({ setting, path }: Mount, isGone: boolean): ChangedMount {
  const place = { has: (other: string): boolean => `${other}/`.startsWith(`${path}/`), mounts: [path] };
  if (MACHINE_DISKS.has(setting))
    return { ...place, fate: `is ${isGone ? 'unmounted' : 'hidden'} by the change of \`machine.disks\`` };
  return { ...place, fate: "is out of the kubelet's reach after the change of `extraMounts`", isOfKubelet: true };
}

function mountsOf(document: unknown): readonly Mount[] {
  const machine = fieldsOf(fieldsOf(document)['machine']);
  return [
    ...listEntries(machine['disks']).flatMap(({ device, partitions }, index) =>
      listEntries(partitions).map(({ mountpoint }, number) => ({
        setting: nameOfSpelling(`machine.disks[${index}]`),
        source: `${pathOf(device)} ${number}`,
        path: pathOf(mountpoint),
      })),
    ),
    ...listEntries(fieldsOf(machine['kubelet'])['extraMounts']).map(({ source, destination }, index) => ({
      setting: nameOfSpelling(`machine.kubelet.extraMounts[${index}]`),
      source: pathOf(source),
      path: pathOf(destination),
    })),
  ].filter(({ path: mountPath }) => mountPath !== '');
}

function listEntries(list: unknown): readonly ReturnType<typeof fieldsOf>[] {
  return Array.isArray(list) ? list.map(fieldsOf) : [];
}

function pathOf(value: unknown): string {
  return typeof value === 'string' ? cleanPath(value) : '';
}
