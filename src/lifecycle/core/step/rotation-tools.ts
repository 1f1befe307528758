/** Defines the extra tools for rotation steps: the secrets and the bundle file. */
import { IchorError } from '../../../base/errors.ts';
import type { Random } from '../../../base/system.ts';
import type { KubernetesConnector } from '../../../kubernetes/port.ts';
import type { TalosConnector, TalosCredentials } from '../../../talos-api/port.ts';
import type { SecretChange, SecretName } from '../../../talos/secrets-bundle.ts';
import { NOTHING_CHANGED } from '../../../base/no-change.ts';

export interface Rotation {
  readonly changes: readonly SecretChange[];
  /** The bundle's path, as the cluster file has it. */
  readonly file: string;
  /**
   * The path of the encrypted copy saved with each write. It is undefined for a plain-text bundle without
   * `backup.recipients`.
   */
  readonly copy: string | undefined;
  /** An earlier run has stored the new secrets. */
  readonly isResumed: boolean;
  /** The secrets that the earlier run skipped. */
  readonly skipped: readonly SecretName[];
  /** The machines are simulated, and the bundle may belong to real ones. */
  readonly isSimulated: boolean;
  /** Returns the config that the cluster file gives a node once the rotation has ended. */
  finalConfig(node: string): string | undefined;
  /** Writes these new secrets into the bundle, beside the old ones. */
  store(ids: readonly string[]): Promise<void>;
  /** Replaces the old secrets in the bundle. */
  finish(ids: readonly string[]): Promise<void>;
  /** Opens connections with credentials other than the run's. */
  readonly talos: TalosConnector;
  readonly kubernetes: KubernetesConnector;
  /** The run's credentials, which trust both the old and the new Talos CA. */
  readonly talosCredentials: TalosCredentials;
  /** The CAs of the API servers' certificates. */
  readonly caPem: string;
  /** The time to use for certificates; a simulation does not speed it up. */
  now(): Date;
  readonly random: Random;
}

export function rotationOf({ rotation }: { readonly rotation?: Rotation }): Rotation {
  if (rotation !== undefined) return rotation;
  throw new IchorError('refused', 'a rotation needs the secrets bundle as a file, to store the new secrets', {
    hint: `${NOTHING_CHANGED} Run it through \`openCluster\`, or with \`ichor rotate\`.`,
  });
}

export function changeOf(tools: { readonly rotation?: Rotation }, id: string): SecretChange {
  const change = rotationOf(tools).changes.find((candidate) => candidate.id === id);
  if (change !== undefined) return change;
  throw new IchorError('internal', `this run does not rotate ${id}`);
}
