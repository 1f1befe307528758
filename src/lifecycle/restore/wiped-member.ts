/**
 * Chooses the control plane that a restore erases. The members of a healthy etcd leave it and keep their files, but the last one cannot leave: it
 * loses EPHEMERAL, and then starts the restored etcd.
 */
import { isIP } from 'node:net';
import { readLoad } from '../../kubernetes/drain/load.ts';
import { knownIpsIn } from '../../observe/facts/known-ips.ts';
import { hasEtcd } from '../../observe/facts/node-state.ts';
import { addressesOf } from '../../observe/facts/node-moves.ts';
import type { NodeObservation } from '../../observe/facts/observation.ts';
import { controlPlaneAtEndpoint } from '../../spec/etcd-starter.ts';
import { readAll } from '../../talos-api/resources/kind.ts';
import { memberKind } from '../../talos-api/resources/members.ts';
import { readStoredLoad } from '../core/runner/data-without-api.ts';
import { dataOnEphemeral } from '../core/runner/lost-claims.ts';
import { openNode } from '../core/step/change-node.ts';
import type { PlanInput } from '../core/step/draft.ts';
import type { StepTools } from '../core/step/step-context.ts';

export interface MemberChoice {
  /** How many claims, folders and last replicas each member has on EPHEMERAL. Empty if that is unknown. */
  readonly losses: Readonly<Record<string, number>>;
  /** Every member knows the others from the discovery service. */
  readonly isDiscovered: boolean;
}

type Access = Pick<StepTools, 'reach'> & { readonly signal: AbortSignal };

/** Undefined if there is nothing to choose. */
export async function readMemberChoice(
  { reach, kubernetes }: Pick<StepTools, 'reach' | 'kubernetes'>,
  { observation }: PlanInput,
  signal: AbortSignal,
): Promise<MemberChoice | undefined> {
  const members = observation.nodes.filter(hasEtcd);
  if (members.length < 2) return undefined;

  const session = kubernetes?.();
  const live = await (session && readLoad(session, { signal }).catch(() => undefined));
  const load = live ?? (await readStoredLoad(observation, { reach, signal }));
  const known = await Promise.all(members.map((one) => knowsAll(one, members, { reach, signal })));
  signal.throwIfAborted();
  const losses = load && members.map(({ node }) => [node, dataOnEphemeral(node, load, observation).length] as const);

  return { losses: Object.fromEntries(losses ?? []), isDiscovered: known.every(Boolean) };
}

async function knowsAll(
  { node }: NodeObservation,
  members: readonly NodeObservation[],
  access: Access,
): Promise<boolean> {
  const opened = await openNode(node, access).catch(() => undefined);
  const found = await (opened && readAll(opened.session, memberKind, opened.options).catch(() => undefined));
  const addresses = new Set(found?.flatMap((member) => member.addresses));
  return members.every((member) => addressesOf(member)?.some((ip) => addresses.has(ip)));
}

/**
 * The member that loses least, or the first in the file among equals. A consent to erase a member chooses that one. `members` is in the file's
 * order, and not empty.
 */
export function chooseWipedMember(
  { cluster, observation, confirmed }: Pick<PlanInput, 'cluster' | 'observation' | 'confirmed'>,
  members: readonly NodeObservation[],
  { losses, isDiscovered }: MemberChoice,
): { readonly node: string | undefined; readonly note: string | undefined } {
  const leastOf = (some: readonly NodeObservation[]): string | undefined =>
    some.map(({ node }) => node).toSorted((one, other) => (losses[one] ?? 0) - (losses[other] ?? 0))[0];
  const { host } = cluster.endpoint;

  // Without discovery, the others find the restored etcd only at the endpoint. A name may lead to a single control plane.
  const holder = controlPlaneAtEndpoint(cluster, knownIpsIn(observation));
  const atEndpoint = isIP(host) === 0 ? members.slice(0, 1) : members.filter(({ node }) => node === holder?.name);
  const possible = isDiscovered || atEndpoint.length === 0 ? members : atEndpoint;
  const named = members.filter(({ node }) => confirmed?.has(`erase:${node}`) === true);
  const node = leastOf(
    [named.filter((one) => possible.includes(one)), named].find((some) => some.length > 0) ?? possible,
  );
  const least = leastOf(members) ?? '';
  if (node === undefined || (losses[least] ?? 0) >= (losses[node] ?? 0)) return { node, note: undefined };

  const note = possible.some((one) => one.node === least)
    ? `${least} would lose less than ${node}: \`--confirm erase:${least}\` erases it instead.`
    : `${least} would lose less than ${node}, but without the discovery service the others may find the restored etcd only at the endpoint, ${host}.`;
  return { node, note };
}
