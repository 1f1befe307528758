/** Sends the config that an upgrade needs: at once what its installer reads, and for the next boot what its image needs. */
import { IchorError } from '../../base/errors.ts';
import { readLinks } from '../../observe/facts/identity.ts';
import { readTalosVersion } from '../../observe/facts/machine.ts';
import { withImageNeeds } from '../../observe/machine-config/image-needs.ts';
import { isTalosError } from '../../talos-api/errors.ts';
import { readStoredMachineConfig } from '../../talos-api/resources/machine-config.ts';
import { withPlannedChanges } from '../config/index.ts';
import { renderedConfig, type OpenNode } from '../core/step/change-node.ts';
import { applyOrStageConfig, readRunningConfig, refuseIfOthersStaged, sendConfig } from '../core/step/send-config.ts';
import type { StepContext } from '../core/step/step-context.ts';
import type { ConfigChanges, NodeStep, Texts } from '../core/step/step.ts';

export type UpgradeConfig = Partial<ConfigChanges> & {
  /** The first of `changes` is a removal, whose text has its own preposition. */
  removesFirst?: true;
  /** Those of `places` that the installer reads. */
  installerPlaces?: Texts;
  /** The settings without which the boot may not finish, or is not safe. They are staged even if the running Talos refuses the others. */
  neededPlaces?: Texts;
  /** Those of them that only the new Talos takes. */
  latePlaces?: Texts;
};

/** Call it before `storeForNextBoot`, since it replaces a staged config. A killed run may have done this already. */
export async function sendInstallerSettings(
  step: NodeStep<UpgradeConfig>,
  node: OpenNode,
  context: StepContext,
): Promise<void> {
  const { installerPlaces: places } = step.args;
  if (places === undefined) return;

  const running = await readRunningConfig(node);
  const config = withPlannedChanges(
    running,
    { ...step, args: { ...step.args, places } },
    {
      wanted: renderedConfig(context, node.name),
      talos: await readTalosVersion(node.session, node.options),
      digest: context.digest,
      links: await readLinks(node.session, node.options),
    },
  );
  if (config === running) return;

  await refuseIfOthersStaged(node);
  await sendConfig(node, config, 'no-reboot');
}

/**
 * Stages the config that the image needs, since an extension service without its document blocks the boot. Changes that need a reboot are
 * staged too, so that all take effect together. A killed run may have done this already.
 */
export async function storeForNextBoot(
  step: NodeStep<UpgradeConfig>,
  node: OpenNode,
  { rendered, digest, report }: StepContext,
): Promise<void> {
  const { name, session, options } = node;
  const wanted = rendered.get(name);
  const { places = [], neededPlaces = [], latePlaces = [] } = step.args;
  if (wanted === undefined || (wanted.imageNeeds === undefined && places.length + neededPlaces.length === 0)) return;

  const stored = (await readStoredMachineConfig(session, options))?.text ?? (await readRunningConfig(node));
  const talos = await readTalosVersion(session, options);
  const links = await readLinks(session, options);
  const needed = withImageNeeds(stored, wanted, talos);
  const stage = async (chosen: Texts): Promise<void> => {
    const sending = { ...step, args: { ...step.args, places: chosen.filter((place) => !latePlaces.includes(place)) } };
    const changed = withPlannedChanges(needed, sending, { wanted, talos, digest, links });
    if (changed !== stored) await sendConfig(node, changed, 'staged');
  };

  try {
    await stage([...places, ...neededPlaces]);
  } catch (reason) {
    const hasOthers = places.some((place) => !neededPlaces.includes(place));
    if (!hasOthers || !(reason instanceof IchorError) || isTalosError(reason)) throw reason;
    // The running Talos may reject a setting that the new version supports. A later round then applies the setting, with another reboot.
    report(`${name} gets its config changes after the upgrade (${reason.message})`);
    await stage(neededPlaces);
  }
}

/** Sends what the first boot of the new Talos waits for, and the old one did not know. */
export async function sendDuringBoot(
  step: NodeStep<UpgradeConfig>,
  node: OpenNode,
  context: StepContext,
): Promise<void> {
  const { session, options } = node;
  const running = await readRunningConfig(node);
  const wanted = renderedConfig(context, node.name);
  const talos = await readTalosVersion(session, options);
  const links = await readLinks(session, options);
  const sending = { ...step, args: { ...step.args, places: step.args.latePlaces ?? [] } };
  const changed = withPlannedChanges(running, sending, { wanted, talos, digest: context.digest, links });
  const config = withImageNeeds(changed, wanted, talos);
  if (config !== running) await applyOrStageConfig(node, config);
}
