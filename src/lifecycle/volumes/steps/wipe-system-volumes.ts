/**
 * Erases system volumes such as EPHEMERAL from non-system disks, in maintenance mode. They survive a wipe of the system disk, and the next
 * install would find them by label and reuse their data.
 */
import { isAtLeastMinor } from '../../../catalog/version.ts';
import { nodeIn, valueOf, type NodeObservation } from '../../../observe/facts/observation.ts';
import { discoveredVolumeKind } from '../../../talos-api/resources/volumes.ts';
import { readAll } from '../../../talos-api/resources/kind.ts';
import { configValues } from '../../../talos/config-values.ts';
import { effectiveConfig } from '../../../talos/effective/effective-config.ts';
import { onNode } from '../../core/step/change-node.ts';
import { configOf, type Draft } from '../../core/step/draft.ts';
import { ESTIMATES_MS } from '../../core/step/estimates.ts';
import { defineStep, done, due, failed, pending } from '../../core/step/step-kind.ts';
import type { Erasure, NodeStep, Texts } from '../../core/step/step.ts';

export const wipeSystemVolumes = defineStep<NodeStep<Erasure & { volumes: Texts }>>({
  kind: 'wipe-system-volumes',
  scope: 'node',
  reads: ['identity', 'disks', 'systemDisk'],
  deadlineMs: 10 * 60_000,
  traits: ({ args }) => ({ destroys: args, takesNodeDown: false, drains: false }),
  describe: ({ node, args }) => `erase ${args.volumes.join(', ')} on the other disks of ${node}`,
  outcome: ({ args }) => ({ does: [`erase ${args.volumes.join(', ')}`] }),
  judge({ node, args }, observation) {
    const seen = nodeIn(observation, node);
    if (seen?.reached.kind === 'secure')
      return failed(
        `${node} received a config before ${args.volumes.join(', ')} was erased`,
        `The node may be running with its old data. \`ichor rebuild --node ${node}\` erases that data.`,
      );

    const disks = seen && valueOf(seen.facts.disks)?.filter(({ cdrom, readonly }) => !cdrom && !readonly);
    if (seen === undefined || disks === undefined || disks.some(({ isUnread }) => isUnread))
      return pending(`${node} to report its disks`);

    return isOnOtherDisk(seen, args.volumes)
      ? due(`${node} to drop the partitions`)
      : done('erased the volumes on the other disks');
  },
  action: {
    run: onNode(
      async ({ args }, _, { session, options }) => {
        for (const { name, partitionLabel } of await readAll(session, discoveredVolumeKind, options))
          if (args.volumes.includes(partitionLabel))
            await session.blockDeviceWipe({ device: name, dropPartition: true }, options);
      },
      { mode: 'maintenance' },
    ),
  },
});

/** Plans nothing for a node whose config keeps all system volumes on the system disk. */
export function planSystemVolumeWipe(draft: Draft, node: string, waitsFor: readonly string[] = []): void {
  const volumes = movedVolumes(draft, node);
  if (volumes.length === 0) return;

  wipeSystemVolumes.add(draft, {
    node,
    args: { volumes, destroys: [`${volumes.join(', ')}, also on another disk`], confirm: node },
    because: 'a wipe of the system disk does not reach the other disks',
    impact: 'destroys',
    waitsFor,
    waitingFor: `${node} to drop the partitions`,
    estimateMs: ESTIMATES_MS.apply,
  });
}

/**
 * True if a machine in maintenance mode still has system volumes on other disks. Before Talos 1.12 a reset leaves empty partitions, which do
 * not count.
 */
export function hasSystemVolumesLeft(draft: Draft, seen: NodeObservation): boolean {
  const { systemDisk, talos } = seen.facts;
  const mayHaveData = valueOf(systemDisk) === null || isAtLeastMinor(valueOf(talos) ?? '1.11', '1.12');
  return mayHaveData && isOnOtherDisk(seen, movedVolumes(draft, seen.node));
}

function movedVolumes(draft: Draft, node: string): Texts {
  return effectiveConfig(configValues(configOf(draft, node)) ?? []).volumes.flatMap(
    ({ kind, name, match = 'system_disk' }) =>
      kind === 'VolumeConfig' && name !== 'IMAGECACHE' && match !== 'system_disk' ? name : [],
  );
}

function isOnOtherDisk({ facts }: NodeObservation, volumes: Texts): boolean {
  const system = valueOf(facts.systemDisk)?.devPath;
  return (valueOf(facts.disks) ?? []).some(
    ({ devPath, contents }) => devPath !== system && contents.some((label) => volumes.includes(label)),
  );
}
