/**
 * Keeps a node on the last image that is known to boot. A disk has room for two images, and an installer keeps only the default one. So a node
 * whose default is bad returns to the other image before anything is installed.
 */
import { IchorError } from '../../base/errors.ts';
import { shellWord } from '../../base/shell-word.ts';
import { isAtLeastMinor, minorOf } from '../../catalog/version.ts';
import type { WantedImage } from '../../images/drift.ts';
import { bypassedDefault, nextBootText, otherNextBoot } from '../../observe/facts/boot-entries.ts';
import { isBootStuck } from '../../observe/facts/node-state.ts';
import { valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { withoutSteps } from '../core/plan/plan.ts';
import { factDigests, type Draft, type PendingReason } from '../core/step/draft.ts';
import { rebootMs } from '../core/step/estimates.ts';
import { recoveryArguments } from '../core/step/node-back.ts';
import { findingAboutNode } from '../core/step/node-finding.ts';
import { planEtcdRollback } from './rollback-etcd.ts';
import { revertBoot } from './steps/revert-boot.ts';

export interface BadDefault {
  readonly because: string;
  /** The running entry, if that is the good one. */
  readonly keeps?: string;
}

/** `upgradeTo` is the file's image, if the node runs another. */
export function findBadDefault(observed: NodeObservation, upgradeTo: WantedImage | undefined): BadDefault | undefined {
  const entries = otherNextBoot(observed);
  if (entries !== undefined) {
    const isUnfinishedUpgrade = entries.installer !== undefined && upgradeTo !== undefined;
    return isUnfinishedUpgrade ? undefined : { because: nextBootText(entries), keeps: entries.booted };
  }

  const { talos, mayFallBack, unbootedImage } = observed.facts;
  if (upgradeTo === undefined || talos.kind !== 'read' || valueOf(unbootedImage) != null) return undefined;

  // A minor below the file's is an intermediate stage, not an abandoned image.
  const isGivenUp = isAtLeastMinor(talos.value, minorOf(upgradeTo.talos));
  if (!isGivenUp || !isBootStuck(observed) || valueOf(mayFallBack) !== true) return undefined;

  return { because: 'its first boot of this image does not finish, and the file asks for another' };
}

/** `heldBecause`: why the node cannot reboot now. */
export function planRevert(
  draft: Draft,
  { node, observed, because, keeps }: BadDefault & { readonly node: NodeSpec; readonly observed: NodeObservation },
  heldBecause: PendingReason | undefined,
): readonly Finding[] {
  const bootId = valueOf(observed.facts.bootId);
  const talos = valueOf(observed.facts.talos);

  if (heldBecause === undefined && bootId !== undefined && talos !== undefined) {
    // These would wait for the very boot that is given up.
    const waits = [`keep-upgrade/${node.name}`, `node-ready/${node.name}`];
    draft.steps.splice(0, Infinity, ...withoutSteps(draft.steps, ({ id }) => !waits.includes(id)));
    const etcd = planEtcdRollback(draft, observed);
    revertBoot.add(draft, {
      node: node.name,
      args: {
        bootId,
        talos,
        keeps,
        ...etcd.args,
        ...recoveryArguments(draft.input.cluster, node, observed),
      },
      because,
      impact: 'reboot',
      preconditions: ['every control plane is a healthy etcd member, and etcd keeps quorum without this node'],
      facts: factDigests(draft, observed, ['bootId']),
      waitingFor: `${node.name} to come back`,
      estimateMs: rebootMs(node),
    });
    if (keeps === undefined) return etcd.findings;
  }

  if (keeps === undefined) return [];

  if (heldBecause !== undefined) {
    const from = otherNextBoot(observed)?.next ?? '';
    const difference = { document: 'image', path: 'next boot', change: 'changed', from, to: keeps } as const;
    draft.differences.push({ node: node.name, differences: [difference], ...heldBecause });
  }

  const hint =
    heldBecause === undefined
      ? '`ichor apply` makes the running image the default again, with one reboot.'
      : 'Do not reboot the node until `ichor apply` has made the running image the default again.';

  return [findingAboutNode(node, { ...byRule('other-next-boot'), message: `${node.name}: ${because}`, hint })];
}

/** Throws if a reboot would start, and an installer would keep, an image that somebody has passed over in the boot menu. */
export function refuseBypassedDefault(observed: NodeObservation): void {
  const entries = bypassedDefault(observed);
  if (entries === undefined) return;
  throw new IchorError('refused', `${observed.node} must not reboot: ${nextBootText(entries)}`, {
    hint: `That image was skipped in the boot menu, or its installer failed. \`ichor rollback ${shellWord(observed.node)}\` makes the running image the default, and reboots into it.`,
  });
}
