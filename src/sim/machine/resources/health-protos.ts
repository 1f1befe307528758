/**
 * Protobuf specs with the fields that talosctl reads for its client-side health check (`health --server=false`). Source:
 * api/resource/definitions/{cluster,block,runtime}.
 */
import ipaddr from 'ipaddr.js';
import type { Run, Stage } from '../state.ts';
import { protoField, protoInteger } from './proto-field.ts';

export interface MemberSpec {
  readonly nodeId: string;
  readonly addresses: readonly string[];
  readonly hostname: string;
  readonly machineType: 'controlplane' | 'worker';
  readonly operatingSystem: string;
}

const MACHINE_TYPES = { controlplane: 2, worker: 3 } as const;

export function memberProto(member: MemberSpec): Uint8Array {
  const addresses = member.addresses.map((address) => Buffer.from(ipaddr.parse(address).toByteArray()));
  const isPlane = member.machineType === 'controlplane';

  return new Uint8Array(
    Buffer.concat([
      protoField(1, member.nodeId),
      ...addresses.map((bytes) => protoField(2, protoField(1, bytes))),
      protoField(3, member.hostname),
      protoInteger(4, MACHINE_TYPES[member.machineType]),
      protoField(5, member.operatingSystem),
      ...(isPlane ? [protoField(6, protoInteger(1, 6443))] : []),
    ]),
  );
}

/** Encodes a VolumeStatusSpec. */
export function volumeProto(location = '', sizeBytes = 0): Uint8Array {
  return new Uint8Array(Buffer.concat([protoField(2, location), protoInteger(9, sizeBytes)]));
}

/** Encodes a MachineStatusSpec. */
export function machineStatusProto({ stage, ready, unmet }: Pick<Run, 'stage' | 'ready' | 'unmet'>): Uint8Array {
  const conditions = unmet.map(({ name, reason }) =>
    protoField(2, Buffer.concat([protoField(1, name), protoField(2, reason)])),
  );
  const status = Buffer.concat([protoInteger(1, Number(ready)), ...conditions]);
  return new Uint8Array(Buffer.concat([protoInteger(1, STAGES.indexOf(stage)), protoField(2, status)]));
}

/** The index of each stage is its protobuf enum value. */
const STAGES: readonly Stage[] = [
  'unknown',
  'booting',
  'installing',
  'maintenance',
  'running',
  'rebooting',
  'shutting down',
  'resetting',
  'upgrading',
];
