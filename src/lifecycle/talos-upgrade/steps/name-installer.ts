/** Keeps the installer in a node's config true. Talos never updates that field, and tuppr builds its next image from it. */
import { IchorError } from '../../../base/errors.ts';
import { isAtLeastMinor } from '../../../catalog/version.ts';
import { registeredNode } from '../../../observe/facts/kubernetes-nodes.ts';
import { readTalosVersion } from '../../../observe/facts/machine.ts';
import { nodeIn, valueOf } from '../../../observe/facts/observation.ts';
import { withInstaller } from '../../../observe/machine-config/edit-config.ts';
import { isInstallerImageChange } from '../../../observe/machine-config/inert-differences.ts';
import type { NodeSpec } from '../../../spec/model.ts';
import { isTalosError } from '../../../talos-api/errors.ts';
import { readStoredMachineConfig } from '../../../talos-api/resources/machine-config.ts';
import { nodeImageDrift } from '../../config/index.ts';
import { changeNode, renderedConfig, type OpenNode } from '../../core/step/change-node.ts';
import { factDigests, type Draft } from '../../core/step/draft.ts';
import { ESTIMATES_MS } from '../../core/step/estimates.ts';
import { readRunningConfig, sendConfig } from '../../core/step/send-config.ts';
import type { StepContext } from '../../core/step/step-context.ts';
import { defineStep, done, due, pending } from '../../core/step/step-kind.ts';
import type { NodeStep } from '../../core/step/step.ts';
import { refuseIfStaged } from '../../core/step/stored-config.ts';

/** Stages the field for the boot that starts this image, so that it is right even if the run dies with the node. */
export async function stageInstaller(node: OpenNode, installer: string, { report }: StepContext): Promise<void> {
  const talos = await readTalosVersion(node.session, node.options);
  // Ichor sends no config to a Talos whose format it does not know.
  if (!isAtLeastMinor(talos, '1.11')) return;

  const stored = (await readStoredMachineConfig(node.session, node.options))?.text ?? (await readRunningConfig(node));
  const config = withInstaller(stored, installer, talos);

  try {
    if (config !== stored) await sendConfig(node, config, 'staged');
  } catch (reason) {
    if (!(reason instanceof IchorError) || isTalosError(reason)) throw reason;
    report(`the config of ${node.name} still specifies the old installer (${reason.message})`, 'notice');
  }
}

export const nameInstaller = defineStep<NodeStep<{ installer: string }>>({
  kind: 'name-installer',
  scope: 'node',
  reads: ['config'],
  deadlineMs: 5 * 60_000,
  sendsConfig: 'other',
  settles: (_step, difference) => isInstallerImageChange(difference),
  traits: () => ({ isRoutine: true }),
  describe: ({ node }) => `record the running installer in the config of ${node}`,
  outcome: () => ({ does: [], settings: ['record the running installer in the config, for tuppr'] }),
  judge({ node, args }, observation) {
    const facts = nodeIn(observation, node)?.facts;
    const config = facts && valueOf(facts.config);
    if (config === undefined) return pending(`the config of ${node}`);

    const isOld = config.differences.some((one) => isInstallerImageChange(one) && one.from !== args.installer);
    return isOld
      ? due(`the config of ${node} to specify its installer`)
      : done(`its config specifies ${args.installer}`);
  },
  action: {
    run: (step, context) =>
      changeNode(step, context, async (node) => {
        const running = await readRunningConfig(node);
        const talos = await readTalosVersion(node.session, node.options);
        await refuseIfStaged(node, { running, talos, wanted: renderedConfig(context, node.name) });
        await sendConfig(node, withInstaller(running, step.args.installer, talos), 'no-reboot');
      }),
  },
});

/** tuppr refuses a node whose config names another schematic than it runs, as after a rollback or an upgrade by talosctl. */
export function planInstallerName(draft: Draft, { name }: NodeSpec): void {
  const { observation, images } = draft.input;
  const isOfTuppr = observation.versionOwners?.some(
    ({ controller, product }) => controller === 'tuppr' && product === 'Talos',
  );
  if (isOfTuppr !== true || draft.barred.has(name) || registeredNode(name, observation) === undefined) return;

  const seen = nodeIn(observation, name);
  const wanted = images?.get(name);
  if (seen === undefined || wanted === undefined || nodeImageDrift(seen, wanted).kind !== 'same') return;

  const config = valueOf(seen.facts.config);
  const { from, isInert } = config?.differences.find(isInstallerImageChange) ?? {};
  if (from === undefined || isInert !== true || config?.isStored === true) return;

  const schematic = valueOf(seen.facts.schematic);
  if (schematic === undefined || from.includes(schematic) || !wanted.installer.includes(schematic)) return;

  nameInstaller.add(draft, {
    node: name,
    args: { installer: wanted.installer },
    because: `its config specifies ${from}, from which tuppr builds the next image`,
    impact: 'live',
    facts: factDigests(draft, seen, ['config', 'schematic']),
    waitingFor: `the config of ${name} to specify its installer`,
    estimateMs: ESTIMATES_MS.apply,
  });
}
