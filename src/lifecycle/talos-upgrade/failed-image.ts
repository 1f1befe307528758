/** Boots a node's former image after the new one has broken it, through the guards of `ichor rollback`. */
import { IchorError } from '../../base/errors.ts';
import { shellWord } from '../../base/shell-word.ts';
import { otherNextBoot } from '../../observe/facts/boot-entries.ts';
import { nodeIn, valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import { consentToken } from '../core/consent/consent.ts';
import type { OpenNode } from '../core/step/change-node.ts';
import { draftOf, type PlanInput } from '../core/step/draft.ts';
import type { ActionOutcome, StepContext } from '../core/step/step-context.ts';
import { recordGrubRollback } from './grub-default.ts';
import { withInstallerRecorded } from './record-installer.ts';
import { assertEtcdStarts, planEtcdRollback } from './rollback-etcd.ts';
import { assertRollbackPossible } from './run-installer.ts';

/**
 * Throws if a guard forbids the rollback, and otherwise resolves with the call that makes it. The guard of the config has nothing to check, since
 * the node gets the very config with which the former image ran.
 */
export async function prepareRollback(
  context: StepContext,
  node: OpenNode,
  runsNewImage: (seen: NodeObservation) => boolean,
): Promise<() => Promise<ActionOutcome | void>> {
  const input = await readInput(context);
  const seen = nodeIn(input.observation, node.name);
  if (seen?.reached.kind !== 'secure') throw new IchorError('unreachable', `${node.name} does not answer`);

  // Rollback switches to the other of two images, which after Talos' own fallback is the failed one.
  if (!runsNewImage(seen) || otherNextBoot(seen) !== undefined)
    throw refusal(
      node,
      'Ichor could not confirm that the new image is its default',
      '`ichor plan` shows what it runs.',
    );

  const draft = draftOf(input);
  const { args } = planEtcdRollback(draft, seen);
  const missing = draft.consents.find((consent) => !context.confirmed.has(consentToken(consent)));
  if (missing !== undefined)
    throw refusal(
      node,
      missing.loss,
      `${missing.hint ?? ''} \`ichor rollback ${shellWord(node.name)}\` asks for the consent.`,
    );

  await assertRollbackPossible(node);

  return async () => {
    await assertEtcdStarts(node, args, input.observation);
    await recordGrubRollback(context, node.name);

    // The record names the installer of the image that is given up.
    const record = { talos: valueOf(seen.facts.talos) ?? '' };
    return withInstallerRecorded(context, node.name, record, () => node.session.rollback(node.options));
  };
}

async function readInput({ cluster, rendered, clock, digest, confirmed, observeAll }: StepContext): Promise<PlanInput> {
  if (observeAll === undefined) throw new IchorError('internal', 'this step cannot observe the cluster');

  return { cluster, rendered, digest, confirmed, observation: await observeAll(), now: clock.now() };
}

function refusal({ name }: OpenNode, why: string, hint: string): IchorError {
  return new IchorError('refused', `${name} was not rolled back: ${why}`, { hint: hint.trim() });
}
