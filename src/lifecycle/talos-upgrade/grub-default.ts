/** Keeps track of GRUB's default, which Talos does not report. An installer keeps that image, and a rollback switches away from it. */
import { shellWord } from '../../base/shell-word.ts';
import { writeGrubFallback, type GrubFallback } from '../../kubernetes/grub-fallback.ts';
import {
  abandonedUpgrade,
  bootedSlot,
  grubFallbackOf,
  hasGrub,
  hasUnknownDefault,
  imageSignature,
} from '../../observe/facts/grub-entries.ts';
import { otherNextBoot } from '../../observe/facts/boot-entries.ts';
import { nodeIn, valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { requestConsent, wasPlanned, type Draft } from '../core/step/draft.ts';
import { findingAboutNode } from '../core/step/node-finding.ts';
import type { StepContext } from '../core/step/step-context.ts';

type Context = Pick<StepContext, 'observation' | 'kubernetes' | 'expireNodes' | 'signal'>;

interface NextImage {
  readonly installer: string;
  /** The node reports the same for both images. */
  readonly isByRecord?: true;
  readonly lacks?: readonly string[];
}

/** Call it before the installer runs, since the run may die with it. */
export async function recordGrubFallback(context: Context, name: string, next: NextImage): Promise<void> {
  const seen = nodeIn(context.observation, name);
  const bootId = seen && valueOf(seen.facts.bootId);
  if (seen === undefined || bootId === undefined || !hasGrub(seen)) return;
  const slot = bootedSlot(seen);
  const image = next.isByRecord === true && slot === undefined ? undefined : imageSignature(seen);
  await write(context, seen, { bootId, installer: next.installer, image, slot, lacks: next.lacks });
}

/** Call it before a rollback. A second rollback undoes the first. */
export async function recordGrubRollback(context: Context, name: string): Promise<void> {
  const seen = nodeIn(context.observation, name);
  const node = seen && valueOf(seen.facts.kubernetesNode);
  if (seen === undefined || node?.grubFallback === undefined || node.grubFallback.machineId !== node.machineId) return;
  const bootId = valueOf(seen.facts.bootId);
  const isSecond = (node.grubFallback.rolledBackIn ?? bootId) !== bootId;
  await write(context, seen, { ...node.grubFallback, rolledBackIn: isSecond ? undefined : bootId });
}

/** An upgrade or a rollback goes on if Kubernetes does not take the record, since it may be the repair. */
async function write(context: Context, { facts }: NodeObservation, record: GrubFallback): Promise<void> {
  const node = valueOf(facts.kubernetesNode);
  const objects = context.kubernetes?.()?.objects;
  const { signal } = context;
  if (node == null || objects === undefined) return;

  await writeGrubFallback(objects, node.name, { ...record, machineId: node.machineId }, { signal }).catch(() =>
    signal.throwIfAborted(),
  );
  context.expireNodes?.();
}

/**
 * Says if GRUB's default is unknown. An upgrade then needs consent, since it may overwrite the only image that boots. A rollback is not
 * planned, since it switches a good default too.
 */
export function unknownDefaultFindings(draft: Draft, spec: NodeSpec): readonly Finding[] {
  const node = spec.name;
  const seen = nodeIn(draft.input.observation, node);
  if (seen === undefined || !hasUnknownDefault(seen)) return [];

  const message = `${node} runs the image from before its last upgrade, and Ichor cannot tell whether that is GRUB's default`;
  const hint = `If you chose it in the boot menu, run \`ichor rollback ${shellWord(node)}\` before anything else. If the node booted it automatically, it is the default.`;
  if (!wasPlanned(draft, `upgrade/${node}`))
    return [findingAboutNode(spec, { ...byRule('other-next-boot'), message, hint })];

  const loss = `${message}. If it is not, the upgrade overwrites it`;
  requestConsent(draft, { action: 'install', subject: node, node, need: 'required', loss, hint });
  return [];
}

/** Where a rollback leads, in words, if the node's last upgrade has not lasted. The other slot then holds no earlier image. */
export function grubRollbackTarget(seen: NodeObservation): string | undefined {
  const installer = grubFallbackOf(seen)?.installer;
  if (installer === undefined || otherNextBoot(seen) !== undefined) return undefined;
  if (hasUnknownDefault(seen))
    return `the running image if you chose it in the boot menu, or else ${installer} (Ichor cannot tell)`;
  return abandonedUpgrade(seen) && `${installer}, which has failed or was rolled back before`;
}
