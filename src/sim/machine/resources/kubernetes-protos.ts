/** Protobuf specs with the fields that `talosctl upgrade-k8s` reads. Source: api/resource/definitions/{k8s,v1alpha1}. */
import { fromJsonString, toBinary } from '@bufbuild/protobuf';
import { StructSchema } from '@bufbuild/protobuf/wkt';
import type { Tree } from '../tree.ts';
import { protoField, protoInteger } from './proto-field.ts';

/** Encodes a ManifestSpec. */
export function manifestProto(objects: readonly Tree[]): Uint8Array {
  return joined(objects.map((object) => protoField(1, protoField(1, struct(object)))));
}

/** Encodes a StaticPodSpec. */
export function staticPodProto(pod: Tree): Uint8Array {
  return joined([protoField(1, struct(pod))]);
}

/** Encodes a KubeletSpecSpec, the spec of the KubeletSpec resource. */
export function kubeletProto(image: string, args: readonly string[]): Uint8Array {
  return joined([protoField(1, image), ...args.map((text) => protoField(2, text))]);
}

/** Encodes a ServiceSpec. */
export function serviceProto(isHealthy: boolean | undefined): Uint8Array {
  return joined([
    protoInteger(1, 1),
    protoInteger(2, Number(isHealthy === true)),
    protoInteger(3, Number(isHealthy === undefined)),
  ]);
}

/** A control plane component's config, with only the image field set. */
export function componentProto(component: string, image: string): Uint8Array {
  return joined([protoField(component === 'kube-apiserver' ? 1 : 2, image)]);
}

function struct(value: Tree): Uint8Array {
  return toBinary(StructSchema, fromJsonString(StructSchema, JSON.stringify(value)));
}

function joined(fields: readonly Uint8Array[]): Uint8Array {
  return new Uint8Array(Buffer.concat(fields));
}
