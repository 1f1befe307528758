/** Power evidence from a BMC, plug or hypervisor: whether a node's machine is on, and whether the device controls the right machine. */
import { IchorError } from '../../base/errors.ts';
import { majorityOf } from '../../base/majority.ts';
import { whyMacIsShared, whySerialIsShared, whyUuidIsShared } from '../../catalog/shared-identity.ts';
import {
  METHOD_TITLES,
  powerStateOf,
  type ControlledMachine,
  type MethodReport,
  type PowerState,
} from '../../providers/power/port.ts';
import { kubernetesNodeOf } from '../facts/kubernetes.ts';
import type { MachineSpec } from '../facts/machine-spec.ts';
import { nodeIn, valueOf, type NodeObservation, type Observation } from '../facts/observation.ts';
import { etcdOf } from './etcd.ts';
import { isSameUuid } from './machine-uuid.ts';

export interface PowerEvidence {
  readonly spec: MachineSpec;
  readonly specs: readonly MachineSpec[];
  readonly observation: Observation;
}

export interface Miswiring {
  readonly message: string;
  readonly hint: string;
}

export function powerMethodReports(seen: NodeObservation | undefined): readonly MethodReport[] {
  return (seen && valueOf(seen.facts.power)?.methods) ?? [];
}

/** The power state that the node's devices report. Use `whyMiswired` to check that they control this machine. */
export function reportedPower(seen: NodeObservation | undefined): PowerState {
  return powerStateOf({ methods: powerMethodReports(seen) }).state;
}

/** Undefined unless there is evidence that one of the methods controls another machine. */
export function whyMiswired(evidence: PowerEvidence, methods: readonly MethodReport[]): Miswiring | undefined {
  for (const { method, reading } of methods) {
    const why = reading?.machine && whyOtherMachine(evidence, reading.machine);
    if (why === undefined) continue;

    const pin = method === 'ipmi' ? ' If this BMC has a GUID of its own, set it as `power.ipmi.system`.' : '';
    return {
      message: `${METHOD_TITLES[method]} of ${evidence.spec.name} controls another machine: ${why}`,
      hint: `Check \`${method === 'proxmox' ? 'proxmox.vmid' : `power.${method}`}\` in the file. For new hardware, set its \`uuid\`.${pin}`,
    };
  }
  return undefined;
}

export function refuseMiswired(evidence: PowerEvidence, methods: readonly MethodReport[]): void {
  const wrong = whyMiswired(evidence, methods);
  if (wrong !== undefined)
    throw new IchorError('identity-mismatch', wrong.message, { hint: `Nothing was switched. ${wrong.hint}` });
}

/** Detects a device that reports "off" for a node that answers. For a plug or PiKVM, nothing else can reveal miswiring. */
export function whyContradicted(seen: NodeObservation): Miswiring | undefined {
  const { state, by } = powerStateOf({ methods: powerMethodReports(seen) });
  if (state !== 'off' || by === undefined || !isAnswering(seen)) return undefined;
  return {
    message: `${METHOD_TITLES[by]} reports ${seen.node} as powered off, but the node answers`,
    hint: `The power device is wired to another machine, or \`power.${by}\` specifies the wrong device, or \`minWatts\` is too high.`,
  };
}

export function isAnswering({ reached }: NodeObservation): boolean {
  return reached.kind !== 'unreachable' && reached.kind !== 'mistaken';
}

/**
 * A control plane whose Talos API hangs may still vote. If etcd works with fewer reachable members than its quorum, some unreachable member
 * must be voting.
 */
export function whyQuorumMayNeed(seen: NodeObservation, observation: Observation): string | undefined {
  if (seen.reached.kind !== 'unreachable' || reportedPower(seen) === 'off') return undefined;
  const { size, voters } = etcdOf(observation);
  const healthy = voters.filter((voter) => voter.healthy).length;
  const needed = majorityOf(size);
  if (healthy === 0 || healthy >= needed) return undefined;
  return `etcd works, but only ${healthy} of the ${needed} members that it needs answer: ${seen.node} may still be needed for quorum`;
}

/**
 * Explains why the power device controls a different machine, if it does. The node's identity is taken from the machine's own report, else from
 * the cluster file, else from its Node in Kubernetes.
 */
function whyOtherMachine({ spec, specs, observation }: PowerEvidence, machine: ControlledMachine): string | undefined {
  const uuid = uniqueIdentifier(machine.uuid, whyUuidIsShared);
  const macs = (machine.macs ?? []).filter((mac) => whyMacIsShared(mac) === undefined);
  const knownUuid = (one: MachineSpec): string | undefined => {
    const seen = nodeIn(observation, one.name);
    return uniqueIdentifier((seen && valueOf(seen.facts.identity)?.uuid) ?? one.identity.uuid, whyUuidIsShared);
  };
  const ofNode = (one: MachineSpec): string | undefined =>
    uniqueIdentifier(valueOf(kubernetesNodeOf(one, observation.kubernetes))?.systemUuid, whyUuidIsShared);
  const hasCard = ({ identity }: MachineSpec): boolean => identity.macs.some((mac) => macs.includes(mac.toLowerCase()));
  const other = specs.find((one) => one.name !== spec.name && (uuidsMatch(uuid, knownUuid(one)) || hasCard(one)));
  if (other !== undefined) return `that of ${other.name}`;
  if (machine.isPinned === true) return undefined;

  const differs = (known: string): string | undefined =>
    uuidsMatch(uuid, known) ? undefined : `its UUID is ${uuid}, but ${spec.name} has ${known}`;
  const own = knownUuid(spec);
  if (uuid !== undefined && own !== undefined) return differs(own);

  const serial = uniqueIdentifier(machine.serial, whySerialIsShared);
  const wanted = spec.identity.serial;
  if (hasCard(spec) || (serial !== undefined && serial === wanted)) return undefined;

  const registered = ofNode(spec);
  if (uuid !== undefined && registered !== undefined) return differs(registered);
  if (serial !== undefined && wanted !== undefined)
    return `its serial number is ${serial}, but ${spec.name} has ${wanted}`;

  const owner = valueOf(observation.kubernetes)?.nodes.find(({ systemUuid }) => uuidsMatch(uuid, systemUuid));
  return owner?.ready === true ? `that of the Node ${owner.name}` : undefined;
}

/** Drops a value that many machines share, since it identifies none. */
function uniqueIdentifier(
  value: string | undefined,
  whyShared: (value: string) => string | undefined,
): string | undefined {
  return value !== undefined && whyShared(value) === undefined ? value : undefined;
}

/** Compares UUIDs in both byte orders. IPMI sends all sixteen bytes reversed, and BMCs and clients handle that inconsistently. */
function uuidsMatch(uuid: string | undefined, other: string | undefined): boolean {
  if (uuid === undefined || other === undefined) return false;
  const digits = (uuid.match(/\w\w/g) ?? []).toReversed().join('');
  const reversed = digits.replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
  return [uuid, reversed].some((form) => isSameUuid(form, other.toLowerCase()));
}
