/** Changes the config of a running node: it is read over the connection that sends it back, and the node's own dry run goes first. */
import { IchorError } from '../../../base/errors.ts';
import { isTalosError } from '../../../talos-api/errors.ts';
import { isTried, readActiveMachineConfig, readHeldConfigs } from '../../../talos-api/resources/machine-config.ts';
import type { OpenNode } from './change-node.ts';

/** It holds the cluster's keys: it must never leave the call that reads it. */
export async function readRunningConfig({ name, session, options }: OpenNode): Promise<string> {
  const running = await readActiveMachineConfig(session, options);
  if (running === undefined) throw new IchorError('failed', `${name} has no active config`);
  return running.text;
}

/** `staged`: it counts from the next boot on, and nothing that runs is touched. `prepare` runs once the dry run has passed. */
export async function sendConfig(
  node: OpenNode,
  config: string,
  mode: 'no-reboot' | 'staged',
  prepare?: () => Promise<void>,
): Promise<void> {
  const { name, session, options } = node;
  await refuseDuringTry(node);
  try {
    await session.applyConfiguration({ config, mode, dryRun: true }, options);
  } catch (reason) {
    if (!isTalosError(reason, 'invalid-argument')) throw reason;
    throw new IchorError('failed', `${name} refuses the change of its config: ${reason.message}`, {
      cause: reason,
      hint: 'It keeps the config that it had before this step. `ichor check` may know more.',
    });
  }
  await prepare?.();
  await session.applyConfiguration({ config, mode }, options);
}

/** Any call that sends a config, even a dry run, would make the config permanent that the node only tries. */
export async function refuseDuringTry(
  { name, session, options }: Pick<OpenNode, 'name' | 'session' | 'options'>,
  refused = 'nothing else may be sent to it',
): Promise<void> {
  const held = await readHeldConfigs(session, options);
  if (held === undefined || !isTried(held)) return;
  throw new IchorError('refused', `${name} runs a config in try mode, and ${refused} until that is decided`, {
    hint: 'It goes back to its old config by itself, most often within 3 minutes. `ichor apply` keeps what the file says, when the node is well with it.',
  });
}

/** Without a reboot where the node can do that, else with its next one. */
export async function sendConfigGently(node: OpenNode, config: string): Promise<void> {
  const { session, options } = node;
  await refuseDuringTry(node);
  // The node itself knows which changes it can take while it runs; if it can take none, it refuses the dry run.
  const { mode } = await session
    .applyConfiguration({ config, mode: 'auto', dryRun: true }, options)
    .catch((reason: unknown) => {
      if (isTalosError(reason, 'invalid-argument')) return { mode: 'no-reboot' as const };
      throw reason;
    });
  await sendConfig(node, config, mode === 'reboot' ? 'staged' : 'no-reboot');
}

/** Five minutes after a node is lost, Kubernetes moves its pods. */
export const TRY_MS = 3 * 60_000;

export async function tryConfig({ name, session, options }: OpenNode, config: string, forMs = TRY_MS): Promise<void> {
  try {
    await session.applyConfiguration({ config, mode: 'try', dryRun: true }, options);
    const held = await readHeldConfigs(session, options);
    // After a boot the node has no record of what is on its disk, by which every other run sees that it tries something.
    if (held !== undefined && held.persistent === undefined)
      await session.applyConfiguration({ config: held.active.text, mode: 'no-reboot' }, options);
  } catch (reason) {
    if (!isTalosError(reason, 'invalid-argument')) throw reason;
    throw new IchorError('failed', `${name} refuses the change of its config: ${reason.message}`, {
      cause: reason,
      hint: 'Nothing was changed. `ichor check` may know more.',
    });
  }
  await session.applyConfiguration({ config, mode: 'try', tryTimeoutMs: forMs }, options);
}
