/** Records a node's installer image on its Kubernetes Node. A node that never had a custom installer needs no record. */
import { IchorError } from '../../base/errors.ts';
import { isCustomInstaller } from '../../images/same-installer.ts';
import { writeInstallerRecord, type InstallerRecord } from '../../kubernetes/installer-record.ts';
import { nodeIn, valueOf } from '../../observe/facts/observation.ts';
import type { StepContext } from '../core/step/step-context.ts';
import { writeUpgradedFrom } from '../../kubernetes/upgraded-from.ts';
import { imageMark, isOlderMinor, otherImageOf } from './other-image.ts';

type Context = Pick<StepContext, 'observation' | 'kubernetes' | 'expireNodes' | 'signal'>;

export async function recordInstaller(
  context: Omit<Context, 'signal'> & Partial<Context>,
  name: string,
  record: InstallerRecord | undefined,
): Promise<void> {
  const seen = nodeIn(context.observation, name);
  const node = seen && valueOf(seen.facts.kubernetesNode);
  const objects = context.kubernetes?.()?.objects;
  if (node == null || objects === undefined) return;

  await writeInstallerRecord(objects, node.name, record && { machineId: node.machineId, ...record }, {
    signal: context.signal,
  });
  context.expireNodes?.();
}

/** An upgrade goes on without this record, whose lack only makes a later rollback ask for consent. */
export async function recordUpgradedFrom({ observation, kubernetes, signal }: Context, name: string): Promise<void> {
  const seen = nodeIn(observation, name);
  const objects = kubernetes?.()?.objects;
  if (seen === undefined || objects === undefined) return;

  const node = valueOf(seen.facts.kubernetesNode);
  const talos = valueOf(seen.facts.talos);
  const schematic = imageMark(seen);
  if (node == null || talos === undefined) return;

  await writeUpgradedFrom(objects, node.name, { talos, schematic }, { signal }).catch(() => signal.throwIfAborted());
}

/** Call it before a rollback. Without the record, a second one would seem to go back another minor. */
export async function recordRolledBackFrom(context: Context, name: string): Promise<void> {
  const seen = nodeIn(context.observation, name);
  const other = seen && otherImageOf(seen);
  const runs = seen && valueOf(seen.facts.talos);
  if (other !== undefined && runs !== undefined && isOlderMinor(other, runs)) await recordUpgradedFrom(context, name);
}

/**
 * Records the node's next image, then makes the call that boots it, since the Kubernetes API may go down with the node. The record is reverted
 * if the call is refused or fails.
 */
export async function withInstallerRecorded<T>(
  context: Context,
  name: string,
  next: InstallerRecord,
  call: () => Promise<T>,
): Promise<T> {
  const facts = nodeIn(context.observation, name)?.facts;
  const before = facts && valueOf(facts.kubernetesNode)?.installer;
  if (facts === undefined || (before === undefined && (next.image === undefined || !isCustomInstaller(next.image))))
    return call();

  await recordInstaller(context, name, next);
  try {
    return await call();
  } catch (reason) {
    // Ignore a failure to revert the record: the node's own error is more useful.
    if (reason instanceof IchorError && ['failed', 'refused', 'unsupported'].includes(reason.code))
      await recordInstaller(context, name, before).catch(() => undefined);
    throw reason;
  }
}
