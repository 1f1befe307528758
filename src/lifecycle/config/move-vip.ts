/**
 * Moves the VIP off a control plane whose API server is about to restart. Talos would not move the VIP, so the endpoint would be down for the
 * whole restart.
 */
import { monotonic, sleep } from '../../base/system.ts';
import { isVoter } from '../../observe/facts/node-state.ts';
import { nodeIn } from '../../observe/facts/observation.ts';
import { withReleasedVip } from '../../observe/machine-config/release-vip.ts';
import { controlPlanes } from '../../spec/model.ts';
import { hasKubeVip } from '../../spec/vip.ts';
import { readAll } from '../../talos-api/resources/kind.ts';
import { isInTryMode, readActiveAndStoredConfigs } from '../../talos-api/resources/machine-config.ts';
import { addressKind } from '../../talos-api/resources/network.ts';
import { openNode, type OpenNode } from '../core/step/change-node.ts';
import { deleteKubeVipPod } from './end-kube-vip.ts';
import { readRunningConfig, tryConfig } from '../core/step/send-config.ts';
import type { StepContext } from '../core/step/step-context.ts';

/** The node reverts to its own config after this time unless it receives another. */
const RELEASE_MS = 60_000;
const MOVE_MS = 20_000;
const PAUSE_MS = 200;

/**
 * Does nothing if the node lacks the VIP or no other node could take it. For a Talos VIP, applies a config without the VIP in try mode. The
 * caller's next config ends the try, and the node rejoins the etcd election in last place.
 */
export async function moveVipAway(node: OpenNode, context: StepContext): Promise<void> {
  const { cluster, clock, signal, report } = context;
  const { vip } = cluster.network;
  const others = controlPlanes(cluster).filter(({ name }) => name !== node.name && hasReadyServer(context, name));
  if (vip === undefined || others.length === 0 || !(await hasAddress(node, vip))) return;

  const isReleaseRequested = await releaseVip(node, context, vip);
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
    `the VIP ${vip} did not move: it stays on ${node.name}, and is unreachable while the API server there restarts`,
  );
}

function hasReadyServer({ observation }: StepContext, name: string): boolean {
  const seen = nodeIn(observation, name);
  return seen === undefined || isVoter(seen);
}

/** Returns false if Ichor cannot make the node release the address. */
async function releaseVip(node: OpenNode, context: StepContext, vip: string): Promise<boolean> {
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
  if (released !== undefined) await tryConfig(node, released, RELEASE_MS);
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
