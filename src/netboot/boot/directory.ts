/** Finds a machine's node and image by the identity that the machine reports. The index is built once per cluster file. */
import { whyMacIsShared, whySerialIsShared, whyUuidIsShared } from '../../catalog/shared-identity.ts';
import type { BootTarget } from '../boot-target.ts';

/** A machine's identity before Talos runs. Firmware reports one MAC and the UUID; iPXE adds the rest. */
export interface BootingMachine {
  /** The MAC of the boot NIC. */
  readonly mac?: string;
  /** The MACs of the other NICs that iPXE detects. */
  readonly otherMacs?: readonly string[];
  readonly uuid?: string;
  readonly serial?: string;
}

export interface BootNode {
  readonly name: string;
  readonly macs: readonly string[];
  readonly uuid?: string;
  readonly serial?: string;
  readonly target: BootTarget;
  /** True if the node always boots from the network, even after installation. */
  readonly isPersistent?: boolean;
  /** True if the node declares that its firmware tries the network before the disk. */
  readonly isNetworkFirst?: boolean;
  /** True if a matchbox profile covers the node, so the files of `target` are downloaded only on demand. */
  readonly isDeferred?: boolean;
}

export type FoundMachine =
  | { readonly kind: 'node'; readonly node: BootNode }
  | { readonly kind: 'unknown'; readonly why: string };

export interface BootDirectory {
  readonly nodes: readonly BootNode[];
  find(machine: BootingMachine): FoundMachine;
}

export function createBootDirectory(nodes: readonly BootNode[], file: string): BootDirectory {
  const byMac = indexBy(nodes, ({ macs }) => macs.filter((mac) => whyMacIsShared(mac) === undefined).map(lower));
  const byUuid = indexBy(nodes, ({ uuid }) => (uuid === undefined || whyUuidIsShared(uuid) ? [] : [lower(uuid)]));
  const bySerial = indexBy(nodes, ({ serial }) => (serial === undefined || whySerialIsShared(serial) ? [] : [serial]));

  return {
    nodes,
    find({ mac, otherMacs = [], uuid, serial }) {
      const own = byMac.get(lower(mac)) ?? byUuid.get(lower(uuid)) ?? bySerial.get(serial ?? '');
      const [node, otherNode] = own === undefined ? new Set(otherMacs.flatMap((one) => byMac.get(one) ?? [])) : [own];
      if (otherNode !== undefined)
        return { kind: 'unknown', why: `it has NICs of both ${node?.name} and ${otherNode.name}` };
      if (node === undefined) return { kind: 'unknown', why: `it is not in ${file}` };

      const mismatch = findIdentityMismatch(node, { uuid, serial });
      return mismatch === undefined ? { kind: 'node', node } : { kind: 'unknown', why: mismatch };
    },
  };
}

/** Detects a moved NIC or a mistyped MAC, so that the wrong machine does not become this node. */
function findIdentityMismatch(
  { name, ...node }: BootNode,
  { uuid, serial }: { readonly uuid: string | undefined; readonly serial: string | undefined },
): string | undefined {
  if (uuid !== undefined && node.uuid !== undefined && lower(uuid) !== lower(node.uuid))
    return `it matches ${name}, but its UUID is ${uuid}, and the cluster file says ${node.uuid}`;
  if (serial !== undefined && node.serial !== undefined && serial !== node.serial)
    return `it matches ${name}, but its serial number is ${serial}, and the cluster file says ${node.serial}`;
  return undefined;
}

function indexBy(
  nodes: readonly BootNode[],
  keysOf: (node: BootNode) => readonly string[],
): ReadonlyMap<string, BootNode> {
  return new Map(nodes.flatMap((node) => keysOf(node).map((key) => [key, node] as const)));
}

function lower(text: string | undefined): string {
  return (text ?? '').toLowerCase();
}
