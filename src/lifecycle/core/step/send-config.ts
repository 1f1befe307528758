/** Changes a running node's config. The config is read and sent over the same connection, after a dry run on the node. */
import { IchorError } from '../../../base/errors.ts';
import { isStagedByOthers, withStagedMark } from '../../../observe/machine-config/staged-mark.ts';
import { isTalosError } from '../../../talos-api/errors.ts';
import {
  isInTryMode,
  readActiveMachineConfig,
  readActiveAndStoredConfigs,
  type ActiveAndStoredConfigs,
} from '../../../talos-api/resources/machine-config.ts';
import type { OpenNode } from './change-node.ts';
import { NOTHING_CHANGED } from '../../../base/no-change.ts';

/** Reads the node's running config. The returned config holds the cluster's keys, so it must never leave the calling action. */
export async function readRunningConfig({ name, session, options }: OpenNode): Promise<string> {
  const running = await readActiveMachineConfig(session, options);
  if (running === undefined) throw new IchorError('failed', `${name} has no active config`);
  return running.text;
}

/**
 * Sends a config to the node. A `staged` config takes effect at the next boot and affects nothing running. It is marked as Ichor's, unless
 * it builds on what somebody else has staged. `prepare` runs after the dry run passes.
 */
export async function sendConfig(
  node: OpenNode,
  unmarked: string,
  mode: 'no-reboot' | 'staged',
  prepare?: () => Promise<void>,
): Promise<void> {
  const { name, session, options } = node;
  const configs = await refuseDuringTry(node);
  const isMarked = mode === 'staged' && configs !== undefined && !isStagedByOthers(configs);
  const config = isMarked ? withStagedMark(unmarked, configs.active.text) : unmarked;

  try {
    await session.applyConfiguration({ config, mode, dryRun: true }, options);
  } catch (reason) {
    if (!isTalosError(reason, 'invalid-argument')) throw reason;
    throw new IchorError('failed', `${name} refuses the config change: ${reason.message}`, {
      cause: reason,
      hint: 'The node keeps the config that it had before this step. `ichor check` may show the cause.',
    });
  }

  await prepare?.();
  await session.applyConfiguration({ config, mode }, options);
}

/** Makes an edit that has no effect on the node to its running config, and to the one that is staged. Returns false if neither needed it. */
export async function editBothConfigs(node: OpenNode, edit: (config: string) => string): Promise<boolean> {
  const configs = await readActiveAndStoredConfigs(node.session, node.options);
  if (configs === undefined) throw new IchorError('failed', `${node.name} has no active config`);

  const active = configs.active.text;
  const stored = configs.persistent?.text ?? active;
  if (edit(active) === active && edit(stored) === stored) return false;

  await sendConfig(node, edit(active), 'no-reboot');
  if (stored !== active) await sendConfig(node, edit(stored), 'staged');
  return true;
}

/** Throws if the node is in try mode, because sending any config, even as a dry run, would make the tried config permanent. Returns the configs that it read. */
export async function refuseDuringTry(
  { name, session, options }: Pick<OpenNode, 'name' | 'session' | 'options'>,
  refused = 'nothing else may be sent to it',
): Promise<ActiveAndStoredConfigs | undefined> {
  const configs = await readActiveAndStoredConfigs(session, options);
  if (configs === undefined || !isInTryMode(configs)) return configs;

  throw new IchorError(
    'refused',
    `${name} runs a config in try mode, and ${refused} until that config is kept or reverted`,
    {
      hint: "The node reverts to its previous config automatically, usually within 3 minutes. `ichor apply` keeps the file's settings if the node is healthy with them.",
    },
  );
}

/** Talos stores one config, so any that is made from the running one discards a staged one. Ichor's own is staged again by a later step. */
export async function refuseIfOthersStaged(node: OpenNode): Promise<void> {
  const configs = await refuseDuringTry(node);
  if (configs !== undefined && isStagedByOthers(configs)) throw stagedConfigError(node.name);
}

export function stagedConfigError(node: string): IchorError {
  return new IchorError(
    'refused',
    `${node} has a different config staged for its next boot, and a change now would discard one of its two configs`,
    { hint: 'Reboot the node to apply the staged config. Then run this again.' },
  );
}

/** Applies a changed running config immediately if that needs no reboot, and stages it otherwise. */
export async function applyOrStageConfig(node: OpenNode, config: string): Promise<void> {
  const { session, options } = node;
  await refuseIfOthersStaged(node);

  // The dry run shows whether the change needs a reboot. If the node rejects it, `sendConfig` reports the error.
  const { mode } = await session
    .applyConfiguration({ config, mode: 'auto', dryRun: true }, options)
    .catch((reason: unknown) => {
      if (isTalosError(reason, 'invalid-argument')) return { mode: 'no-reboot' as const };
      throw reason;
    });
  await sendConfig(node, config, mode === 'reboot' ? 'staged' : 'no-reboot');
}

/** The try mode timeout. It is below the five minutes after which Kubernetes evicts a lost node's pods. */
export const TRY_MS = 3 * 60_000;

export async function tryConfig({ name, session, options }: OpenNode, config: string, forMs = TRY_MS): Promise<void> {
  try {
    await session.applyConfiguration({ config, mode: 'try', dryRun: true }, options);
    const configs = await readActiveAndStoredConfigs(session, options);
    // Reapply the active config first: a freshly booted node reports no persistent config, which other runs need to detect try mode.
    if (configs !== undefined && configs.persistent === undefined)
      await session.applyConfiguration({ config: configs.active.text, mode: 'no-reboot' }, options);
  } catch (reason) {
    if (!isTalosError(reason, 'invalid-argument')) throw reason;
    throw new IchorError('failed', `${name} refuses the config change: ${reason.message}`, {
      cause: reason,
      hint: `${NOTHING_CHANGED} \`ichor check\` may show the cause.`,
    });
  }
  await session.applyConfiguration({ config, mode: 'try', tryTimeoutMs: forMs }, options);
}
