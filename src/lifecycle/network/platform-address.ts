/** Removes the old address from META key 10 or the cloud-init drive after a move. Otherwise Talos would keep both addresses on the link. */
import { parse, stringify } from 'yaml';
import * as z from 'zod';
import { IchorError } from '../../base/errors.ts';
import { readMetaNetwork, summaryOf } from '../../observe/facts/meta-network.ts';
import { platformAddressSource } from '../../observe/facts/node-moves.ts';
import { valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import { plannedVm } from '../../providers/proxmox/guard.ts';
import { metaNetworkText, NETWORK_KEY } from '../../spec/first-boot-network.ts';
import { TALOS_API_PORT } from '../../talos-api/port.ts';
import { specOf, type OpenNode } from '../core/step/change-node.ts';
import type { ActionOutcome, StepContext } from '../core/step/step-context.ts';
import { restartWithChanges } from '../vms/index.ts';

/** Removes the old address `from` at its platform source. `to` is the new address, or empty if that comes from DHCP. */
export async function dropPlatformAddress(
  { from, to }: { readonly from: string; readonly to: string },
  seen: NodeObservation,
  node: OpenNode,
  context: StepContext,
): Promise<ActionOutcome> {
  // Test the new address first: the trial may have reached the node at its old address, and this change cannot be rolled back.
  const isDirect = seen.reached.kind === 'secure' && seen.reached.via === undefined;
  if (to !== '' && isDirect && (await context.reach.portState(to, TALOS_API_PORT, context.signal)) !== 'open')
    throw new IchorError('failed', `${node.name} has the address ${to}, but does not answer there`, {
      hint: `The node also keeps the address ${from}. Fix the route to ${to}, or restore ${from} in the cluster file.`,
    });

  const machine = valueOf(seen.facts.virtualMachine);
  if (platformAddressSource(seen, from) === 'cloud-init' && machine?.kind === 'there')
    return restartWithChanges(node.name, { ...plannedVm(machine), keys: ['address'] }, context);

  await moveMetaAddress(from, node, context);
  return { kind: 'accepted' };
}

/** Replaces the address `from` in META with the file's. Talos applies that at once. */
export async function moveMetaAddress(from: string, node: OpenNode, context: StepContext): Promise<void> {
  const text = await movedMetaNetworkText(from, node, context);
  await (text === undefined
    ? node.session.metaDelete(NETWORK_KEY, node.options)
    : node.session.metaWrite(NETWORK_KEY, text, node.options));
}

const entries = z.array(z.record(z.string(), z.unknown())).nullish();
const metaDocument = z.looseObject({ addresses: entries, routes: entries });

/**
 * The new META network document: the file's, or else the node's with the address and gateway updated. Undefined if the node no longer has a
 * static address.
 */
async function movedMetaNetworkText(
  from: string,
  { name, session, options }: OpenNode,
  context: StepContext,
): Promise<string | undefined> {
  const spec = specOf(context, name);
  const wanted = metaNetworkText(spec);
  if (wanted !== undefined && !summaryOf(wanted).addresses.includes(from)) return wanted;

  const { address, gateway = context.cluster.network.gateway } = spec;
  if (address.kind !== 'static') return undefined;

  const storedNetwork = metaDocument.parse(parse((await readMetaNetwork(session, options)) ?? '{}'));
  const moved = storedNetwork.addresses?.find((entry) => String(entry['address']).startsWith(`${from}/`));
  if (moved !== undefined) moved['address'] = `${address.ip}/${address.prefix}`;

  for (const route of storedNetwork.routes ?? []) {
    const isDefault = (route['dst'] ?? '') === '' && route['family'] === moved?.['family'];
    if (isDefault && gateway !== undefined) route['gateway'] = gateway;
  }

  return stringify(storedNetwork);
}
