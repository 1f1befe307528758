/**
 * Reads pods and volumes as etcd stores them, for when no API server answers. Built-in kinds are protobuf, whose field numbers never change
 * (k8s.io/api core/v1/generated.proto). Custom kinds are JSON.
 */
import { BinaryReader } from '@bufbuild/protobuf/wire';
import { fieldsOf, type Fields } from '../../base/record.ts';
import { loadOf } from './load.ts';
import type { ClusterLoad } from './preview.ts';
import { PODS } from '../kinds/pods.ts';
import { VOLUMES } from '../kinds/storage.ts';
import type { Kind } from '../kinds/kind.ts';
import { LONGHORN_VOLUMES, LONGHORN_REPLICAS, LONGHORN_NODES } from '../kinds/replicated-storage.ts';

/** The fields to read, by number. A field without a message is a string. One without a name is inlined in JSON. */
interface Message {
  readonly [number: number]: { readonly name?: string; readonly of?: Message; readonly isList?: true };
}

const METADATA = { name: 'metadata', of: { 1: { name: 'name' }, 3: { name: 'namespace' } } };
const PATH: Message = { 1: { name: 'path' } };

const POD_VOLUME: Message = {
  2: {
    of: { 1: { name: 'hostPath', of: PATH }, 10: { name: 'persistentVolumeClaim', of: { 1: { name: 'claimName' } } } },
  },
};
const POD: Message = {
  1: METADATA,
  2: { name: 'spec', of: { 1: { name: 'volumes', of: POD_VOLUME, isList: true }, 10: { name: 'nodeName' } } },
};

const SELECTOR_TERM: Message = {
  1: { name: 'matchExpressions', of: { 1: { name: 'key' }, 3: { name: 'values', isList: true } }, isList: true },
};
const NODE_SELECTOR: Message = { 1: { name: 'nodeSelectorTerms', of: SELECTOR_TERM, isList: true } };
const VOLUME_SPEC: Message = {
  2: { of: { 3: { name: 'hostPath', of: PATH }, 20: { name: 'local', of: PATH } } },
  4: { name: 'claimRef', of: { 2: { name: 'namespace' }, 3: { name: 'name' } } },
  9: { name: 'nodeAffinity', of: { 1: { name: 'required', of: NODE_SELECTOR } } },
};
const VOLUME: Message = { 1: METADATA, 2: { name: 'spec', of: VOLUME_SPEC } };

const PREFIXES = {
  pods: '/registry/pods/',
  volumes: '/registry/persistentvolumes/',
  longhorn: '/registry/longhorn.io/volumes/',
  replicas: '/registry/longhorn.io/replicas/',
  longhornNodes: '/registry/longhorn.io/nodes/',
} as const;

const PROTOBUF_MAGIC = 'k8s\0';

/** Selects the etcd entries that `storedLoad` needs, and converts each to JSON. An entry that is encrypted or damaged gives undefined. */
export const STORED_LOAD = {
  prefixes: Object.values(PREFIXES),
  read(key: string, value: Buffer): string | undefined {
    const start = value.toString('latin1', 0, PROTOBUF_MAGIC.length);
    if (start !== PROTOBUF_MAGIC) return start.startsWith('{') ? value.toString() : undefined;

    const envelope = { 2: { of: key.startsWith(PREFIXES.pods) ? POD : VOLUME } };
    try {
      return JSON.stringify(decode(value.subarray(PROTOBUF_MAGIC.length), envelope));
    } catch {
      return undefined;
    }
  },
};

/** Where pods keep their data; nothing about scheduling. Undefined if an entry could not be read, since the result would be incomplete. */
export function storedLoad(entries: ReadonlyMap<string, string | undefined>): ClusterLoad | undefined {
  if ([...entries.values()].includes(undefined)) return undefined;

  const under = <T>(prefix: string, { parse }: Kind<T>): readonly T[] =>
    [...entries].filter(([key]) => key.startsWith(prefix)).map(([, json = '']) => parse(JSON.parse(json)));

  return loadOf([], {
    pods: under(PREFIXES.pods, PODS),
    budgets: [],
    volumes: under(PREFIXES.volumes, VOLUMES),
    longhorn: {
      volumes: under(PREFIXES.longhorn, LONGHORN_VOLUMES),
      replicas: under(PREFIXES.replicas, LONGHORN_REPLICAS),
      nodes: under(PREFIXES.longhornNodes, LONGHORN_NODES),
    },
  });
}

function decode(bytes: Uint8Array, message: Message): Fields {
  const reader = new BinaryReader(bytes);
  const fields: Record<string, unknown> = {};

  while (reader.pos < reader.len) {
    const [number, wireType] = reader.tag();
    const field = message[number];
    if (field === undefined) {
      reader.skip(wireType);
      continue;
    }

    const value = field.of === undefined ? reader.string() : decode(reader.bytes(), field.of);
    if (field.name === undefined) Object.assign(fields, fieldsOf(value));
    else fields[field.name] = field.isList ? [fields[field.name] ?? [], value].flat() : value;
  }

  return fields;
}
