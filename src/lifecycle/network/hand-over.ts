/** Builds and sends the two configs of an address handover: the one that the node runs meanwhile, and the one for its next boot. */
import { IchorError } from '../../base/errors.ts';
import { readLinks } from '../../observe/facts/identity.ts';
import { readTalosVersion } from '../../observe/facts/machine.ts';
import { valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import { withHandoverMark, withSecondAddress, type Handover } from '../../observe/machine-config/handover.ts';
import { hostOfUrl } from '../../spec/ip.ts';
import { hostSubnet } from '../../spec/node-address.ts';
import { readAll } from '../../talos-api/resources/kind.ts';
import { readStoredMachineConfig } from '../../talos-api/resources/machine-config.ts';
import { addressKind } from '../../talos-api/resources/network.ts';
import { withPlannedChanges } from '../config/index.ts';
import { renderedConfig, specOf, type OpenNode } from '../core/step/change-node.ts';
import type { StepContext } from '../core/step/step-context.ts';
import type { Step } from '../core/step/step.ts';

/** True for a member of an etcd with other members, which find it by its peer URL. */
export function hasEtcdPeers({ facts }: NodeObservation): boolean {
  const etcd = valueOf(facts.etcd);
  return etcd?.kind === 'member' && etcd.members.length > 1;
}

/** True once the node's peers in etcd, if it has any, know its new address. */
export function isAnnounced({ facts }: NodeObservation, { from, to }: Handover): boolean {
  const etcd = valueOf(facts.etcd);
  if (etcd?.kind !== 'member') return false;
  return (
    etcd.members.length === 1 || etcd.self.peerUrls.map(hostOfUrl).some((ip) => (to === '' ? ip !== from : ip === to))
  );
}

/** The stored config with the step's changes. */
export async function nextBootConfig(step: Step, node: OpenNode, context: StepContext): Promise<string> {
  const { name, session, options } = node;
  const [stored, talos, links] = await Promise.all([
    readStoredMachineConfig(session, options),
    readTalosVersion(session, options),
    readLinks(session, options),
  ]);
  if (stored === undefined) throw new IchorError('failed', `${name} has no stored config`);

  const wanted = renderedConfig(context, name);
  return withPlannedChanges(stored.text, step, { wanted, talos, digest: context.digest, links });
}

interface HandoverInput {
  /** The config of the network that exists here: the old one for an offline move, and otherwise the new one. */
  readonly base: string;
  readonly handover: Handover;
  readonly seen: NodeObservation;
}

/** Marks the config. A node with peers in etcd also gets the address that the config lacks. */
export async function handoverConfig(
  { base, handover, seen }: HandoverInput,
  { name, session, options }: OpenNode,
  context: StepContext,
): Promise<string> {
  const talos = await readTalosVersion(session, options);
  if (!hasEtcdPeers(seen)) return withHandoverMark(base, handover, talos);

  const { from, to, isOffline } = handover;
  const old = (await readAll(session, addressKind, options)).find(({ address }) => address.startsWith(`${from}/`));
  if (old === undefined) throw new IchorError('world-moved', `${name} no longer has the address ${from}`);

  const { address } = specOf(context, name);
  const { subnet = '0.0.0.0/0', vip } = context.cluster.network;
  const next = address.kind === 'static' ? `${to}/${address.prefix}` : hostSubnet(to);
  const anyLease = vip === undefined ? [subnet] : [subnet, `!${hostSubnet(vip)}`];
  const second = {
    ...(isOffline ? { cidr: next, beside: from } : { cidr: old.address, beside: to }),
    link: old.linkName,
    advertisedSubnets: [hostSubnet(from), ...(to === '' ? anyLease : [hostSubnet(to)])],
    nodeIps: valueOf(seen.facts.kubernetesNode)?.internalIps ?? [from],
  };

  return withHandoverMark(withSecondAddress(base, second, talos), handover, talos);
}
