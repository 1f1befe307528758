/** How a running cluster is reached with a talosconfig alone. */
import { IchorError } from '../../base/errors.ts';
import type { Random } from '../../base/system.ts';
import type { KubernetesConnector, KubernetesCredentials, KubernetesSession } from '../../kubernetes/port.ts';
import { issueKubernetesClientCertificate } from '../../pki/issue.ts';
import { bundleFromMachineConfig } from '../../secrets/bundle-extract.ts';
import { decodePair, decodePem } from '../../secrets/bundle.ts';
import { effectiveConfigOf } from '../../spec/import/config-keys.ts';
import type { MachineConfig } from '../../spec/import/machine-configs.ts';
import { parseIp } from '../../spec/ip.ts';
import {
  TALOS_API_PORT,
  type TalosConnector,
  type TalosCredentials,
  type TalosNodeSession,
  type TalosTarget,
} from '../../talos-api/port.ts';
import { encodeDocumentsFor } from '../../talos/documents-text.ts';
import type { SecretsBundle } from '../../talos/secrets-bundle.ts';
import { ANY_RELEASE } from './config-format.ts';
import type { ApiAccess } from '../../kubernetes/kubeconfig-access.ts';

export interface ClusterAccess {
  readonly talos: TalosConnector;
  readonly kubernetes: KubernetesConnector;
  readonly credentials: TalosCredentials;
  /** `HOST` or `HOST:PORT`, as in a talosconfig. */
  readonly endpoints: readonly string[];
  /** Nodes to read in addition to those that the cluster lists. */
  readonly nodes: readonly string[];
  /** If true, an unreachable node is skipped with a note instead of failing the import. */
  readonly skipsUnreachable: boolean;
  /** Names a file of the user that gives access without the talosconfig, with its commands. */
  readonly otherWayIn?: () => string | undefined;
  /** Present if the cluster is read to find its faults. The reader then takes each node as it is, and waits for none for long. */
  readonly diagnosis?: DiagnosisAccess;
  /** Present if the user gave a kubeconfig. Otherwise a certificate is issued from a control plane's config. */
  readonly kubeconfig?: ApiAccess;
  /** The talosconfig may not read machine configs. Needs `kubeconfig`. */
  readonly isReader?: boolean;
  readonly now: Date;
  readonly random: Random;
  readonly signal: AbortSignal;
}

export interface DiagnosisAccess {
  /** The target that answers first, or why none does. */
  firstAnswering(targets: readonly TalosTarget[], via?: TalosTarget): Promise<TalosTarget | string>;
  /** The time for a list of etcd or Kubernetes. */
  readonly timeoutMs: number;
}

export function parseTalosTarget(text: string): TalosTarget {
  const [, bracketed, plain, port] = /^(?:\w+:\/\/)?(?:\[(.+)\]|([^:]+))(?::(\d+))?$/.exec(text) ?? [];
  const host = parseIp(text) === undefined ? (bracketed ?? plain ?? text) : text;
  return { node: host, host, port: port === undefined ? TALOS_API_PORT : Number(port) };
}

export async function withTalosSession<T>(
  access: ClusterAccess,
  target: TalosTarget,
  via: TalosTarget | undefined,
  task: (session: TalosNodeSession) => Promise<T>,
): Promise<T> {
  using session = access.talos.secure(target, access.credentials, via === undefined ? {} : { via });
  return await task(session);
}

/** Stand-ins for the secrets that a cluster can do without, and that give no access. */
const OPTIONAL_SECRETS = [
  ['cluster.', { kind: 'DiscoveryIdentityConfig', clusterID: 'no-cluster-id', clusterSecret: 'no-cluster-secret' }],
  [
    'secrets.secretbox',
    {
      kind: 'KubeEtcdEncryptionConfig',
      config: {
        resources: [{ resources: ['secrets'], providers: [{ secretbox: { keys: [{ secret: 'no-key-at-rest' }] } }] }],
      },
    },
  ],
] as const;

/** The secrets of a control plane's config, to issue client certificates with. Never store the result, or render with it. */
export function accessBundleOf({ documents, file }: MachineConfig): SecretsBundle {
  const text = encodeDocumentsFor(documents, ANY_RELEASE);
  const own = bundleFromMachineConfig(text, file);
  if (own.kind === 'bundle') return own.bundle;

  const lacking = OPTIONAL_SECRETS.filter(([prefix]) => own.missing.some((field) => field.startsWith(prefix)));
  const filled = bundleFromMachineConfig(
    [text, ...lacking.map(([, one]) => JSON.stringify(one))].join('\n---\n'),
    file,
  );
  if (filled.kind === 'bundle') return filled.bundle;

  throw new IchorError('failed', own.explanation);
}

/** Connects to the control plane's own API server, unless another `target` is given. */
export async function withKubernetes<T>(
  access: ClusterAccess,
  plane: MachineConfig,
  task: (session: KubernetesSession) => Promise<T>,
  target: KubernetesSession['target'] = {
    host: plane.address ?? '',
    port: effectiveConfigOf(plane).kubernetes.apiPort,
  },
): Promise<T> {
  using session = access.kubernetes.connect(target, access.kubeconfig?.credentials ?? (await adminOf(access, plane)));

  return await task(session);
}

async function adminOf(access: ClusterAccess, plane: MachineConfig): Promise<KubernetesCredentials> {
  const authority = accessBundleOf(plane).certs.k8s;
  const { crt, key } = await issueKubernetesClientCertificate(decodePair(authority), {
    now: access.now,
    random: access.random,
    ttlMs: 15 * 60_000,
  });

  return { caPem: decodePem(authority.crt), certPem: crt, keyPem: key };
}
