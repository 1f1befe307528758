/** Defines how a fact is read from a node that answers. */
import type { LiveObject } from '../../kubernetes/port.ts';
import type { CallOptions, TalosNodeSession } from '../../talos-api/port.ts';
import type { WantedConfig } from '../machine-config/wanted-config.ts';
import type { Fact, FactName, FactValues } from './observation.ts';
import type { MachineSpec } from './machine-spec.ts';
import type { SecretChange, SecretsBundle } from '../../talos/secrets-bundle.ts';

export interface FactSource {
  readonly node?: MachineSpec;
  /** Caches its answers for one observation, so facts that need the same answer cost one call. */
  readonly session: TalosNodeSession;
  readonly mode: 'maintenance' | 'secure';
  readonly options: CallOptions;
  /** Returns why `/readyz` fails on this machine's API server, or undefined. It is absent if the machine is reached only through another node. */
  readonly askApiServer?: () => Promise<string | undefined>;
  /** Reads the control plane's Pods from this machine's API server. The list is empty if that does not answer. */
  readonly readMirrorPods?: () => Promise<readonly LiveObject[]>;
  /** The rendered config. It is undefined when there is none to compare with. */
  readonly wantedConfig?: WantedConfig;
  /** Undefined while the cluster has no bundle. */
  readonly bundle?: SecretsBundle;
  /** The secrets that this run rotates. */
  readonly secretChanges?: readonly SecretChange[];
}

/** If a reader throws, the fact is marked unread, with the error as the reason. */
export type FactReaders<Names extends FactName> = {
  readonly [Name in Names]: (source: FactSource) => Promise<Fact<FactValues[Name]>>;
};
