/** The part of the model that the package's callers see. */
import { IchorError } from '../base/errors.ts';
import type { Cluster as Model } from './model.ts';

/** A cluster file, as `loadCluster` or `openCluster` has read it. Pass it on unchanged. */
export interface Cluster {
  readonly name: string;
  readonly file: string;
  readonly endpoint: { readonly url: string; readonly host: string; readonly port: number };
  readonly talos: string;
  readonly kubernetes: string;
  /** The path of the secrets bundle. */
  readonly secrets: string;
  readonly nodes: readonly NodeSpec[];
}

export interface NodeSpec {
  readonly name: string;
  readonly role: 'controlplane' | 'worker';
  readonly platform: string;
  readonly address: { readonly kind: 'static' | 'reserved'; readonly ip: string } | { readonly kind: 'dhcp' };
  readonly talos: string;
  readonly kubernetes: string;
  readonly labels: Readonly<Record<string, string>>;
}

/** Returns the whole model. Throws if the caller has built the value, or has parsed it from JSON. */
export function modelOf(cluster: Cluster): Model {
  if (isModel(cluster)) return cluster;

  throw new IchorError('invalid-input', `the cluster ${cluster.name} was not read by Ichor`, {
    hint: 'Pass the `cluster` of `loadCluster`, or the `spec` of `openCluster`.',
  });
}

function isModel(cluster: Cluster): cluster is Model {
  return 'originOf' in cluster;
}
