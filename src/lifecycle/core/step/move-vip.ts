/**
 * Moves the VIP off a control plane that is about to go away, or whose API server is about to restart. Talos keeps it there during a restart,
 * and a member that has left etcd blocks it for a minute.
 */
import { pollUntil } from '../../../base/poll.ts';
import { monotonic, sleep } from '../../../base/system.ts';
import { isVoter } from '../../../observe/facts/node-state.ts';
import { nodeIn } from '../../../observe/facts/observation.ts';
import { withReleasedVip } from '../../../observe/machine-config/release-vip.ts';
import { controlPlanes } from '../../../spec/model.ts';
import { hasKubeVip } from '../../../spec/vip.ts';
import { readAll } from '../../../talos-api/resources/kind.ts';
import { isInTryMode, readActiveAndStoredConfigs } from '../../../talos-api/resources/machine-config.ts';
import { addressKind } from '../../../talos-api/resources/network.ts';
import { openNode, type OpenNode } from './change-node.ts';
import { deleteKubeVipPod } from './end-kube-vip.ts';
import { readRunningConfig, refuseDuringTry, tryConfig } from './send-config.ts';
import type { StepContext } from './step-context.ts';
import { messageOf } from '../../../base/errors.ts';

/** The node reverts to its own config after this time unless it receives another. */
const RELEASE_MS = 60_000;
/** The next node in the election takes the VIP as soon as it is released. */
const BRIEF_RELEASE_MS = 3_000;
const MOVE_MS = 20_000;
const PAUSE_MS = 200;

/**
 * Does nothing if the node lacks the VIP or no other node could take it. For a Talos VIP, applies a config without the VIP in try mode. The
 * caller's next config ends the try, and the node rejoins the etcd election in last place.
 */
export async function moveVipAway(node: OpenNode, context: StepContext, releaseMs = RELEASE_MS): Promise<void> {
  const { cluster, clock, signal, report } = context;
  const { vip } = cluster.network;
  const others = controlPlanes(cluster).filter(({ name }) => name !== node.name && hasReadyServer(context, name));
  if (vip === undefined || others.length === 0 || !(await hasAddress(node, vip))) return;

  const isReleaseRequested = await releaseVip(node, context, vip, releaseMs);
  for (
    const until = monotonic(clock) + MOVE_MS;
    isReleaseRequested && monotonic(clock) < until;
    await sleep(clock, PAUSE_MS, signal)
  )
    for (const { name } of others) {
      const other = await openNode(name, context);
      if (other !== undefined && (await hasAddress(other, vip))) return report(`the VIP ${vip} has moved to ${name}`);
    }

  report(
    `the VIP ${vip} did not move away from ${node.name}, so it will be unreachable while the API server there restarts`,
  );
}

/**
 * For a node that goes away, and gets no config that would end the release: waits until it runs its own config again. A failure only costs the
 * move, since the step may be the repair of a cluster that takes no writes.
 */
export async function vacateVip(name: string, context: StepContext): Promise<void> {
  const { cluster, clock, signal, report } = context;
  const { vip } = cluster.network;
  if (vip === undefined) return;

  try {
    const node = await openNode(name, context);
    if (node === undefined || !(await hasAddress(node, vip))) return;

    const before = await refuseDuringTry(node);
    await moveVipAway(node, context, BRIEF_RELEASE_MS);

    const own = before?.active.text;
    const wasTried =
      (await readActiveAndStoredConfigs(node.session, node.options))?.active.version !== before?.active.version;
    if (!wasTried) return;

    const isRestored = async (): Promise<boolean> => (await readRunningConfig(node)) === own;
    await pollUntil(isRestored, Boolean, { clock, signal, withinMs: MOVE_MS, pauseMs: PAUSE_MS });

    // A staged config that is older than the running one would look like the way back from a try.
    const staged = before?.persistent?.text ?? own;
    if (staged !== undefined && staged !== own)
      await node.session.applyConfiguration({ config: staged, mode: 'staged' }, node.options);
  } catch (reason) {
    signal.throwIfAborted();
    report(`continuing, although the VIP ${vip} may still be on ${name}: ${messageOf(reason)}`, 'notice');
  }
}

function hasReadyServer({ observation }: StepContext, name: string): boolean {
  const seen = nodeIn(observation, name);
  return seen === undefined || isVoter(seen);
}

/** Returns false if Ichor cannot make the node release the address. */
async function releaseVip(node: OpenNode, context: StepContext, vip: string, releaseMs: number): Promise<boolean> {
  if (hasKubeVip(context.cluster)) {
    const api = context.kubernetes?.();
    return (
      api !== undefined &&
      deleteKubeVipPod(api, node.name, context.signal).then(
        () => true,
        () => false,
      )
    );
  }

  const released = withReleasedVip(await readRunningConfig(node), vip);
  if (released !== undefined) await tryConfig(node, released, releaseMs);
  return released !== undefined;
}

/** Ends a VIP release that is still in try mode because a response was lost. */
export async function endRelease({ session, options }: OpenNode, { cluster }: StepContext): Promise<void> {
  const { vip } = cluster.network;
  const configs = vip === undefined ? undefined : await readActiveAndStoredConfigs(session, options);
  if (vip === undefined || configs?.persistent === undefined || !isInTryMode(configs)) return;
  if (withReleasedVip(configs.persistent.text, vip) === configs.active.text)
    await session.applyConfiguration({ config: configs.persistent.text, mode: 'no-reboot' }, options);
}

async function hasAddress({ session, options }: OpenNode, wanted: string): Promise<boolean> {
  return (await readAll(session, addressKind, options)).some(({ address }) => address.split('/')[0] === wanted);
}
