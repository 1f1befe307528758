/**
 * What a cluster's configs are generated from, and its completed form with all defaults worked in.
 */
import { IchorError } from '../../base/errors.ts';
import { isAtLeastMinor } from '../../catalog/version.ts';
import { tablesOf, type TalosMinor } from '../../catalog/versions.ts';
import {
  defaultKubernetesVersion,
  hasKubernetesDocuments,
  namesEndpointInApiServer,
  parseContract,
} from '../contract.ts';
import type { VersionContract } from '../contract.ts';
import type { SecretsBundle } from '../secrets-bundle.ts';
import { formatGoUrl, hostnameOf, parseGoUrl } from '../values/go-url.ts';
import { canonicalAddress } from '../values/ip-text.ts';

export interface GenerateInput {
  readonly clusterName: string;
  /** The Kubernetes API as clients see it: `https://host:port`. */
  readonly endpoint: string;
  readonly bundle: SecretsBundle;
  /** The Talos version whose generator is followed, `v1.13.9`. */
  readonly talos: string;
  /** The contract when it is older than `talos`; `current` means the newest. */
  readonly contract?: string;
  /** With or without `v`. Absent: the version that this Talos generates by default. */
  readonly kubernetes?: string;
  readonly options?: GenerateOptions;
  /** Patch texts, applied in this order: those for all, then those for the machine type. */
  readonly patches?: GeneratePatches;
}

export interface GeneratePatches {
  readonly all?: readonly string[];
  readonly controlplane?: readonly string[];
  readonly worker?: readonly string[];
}

/** The options of `talosctl gen config` and of Talos' library. */
export interface GenerateOptions {
  readonly installDisk?: string;
  /** Selects an install disk that is named by a link by its links. Talos' own generator writes an expression that no disk matches. */
  readonly findsLinks?: boolean;
  /** Writes the AES-CBC key of a bundle from Talos 1.2 or older as what it is. Talos' own generator leaves it out, or takes it for a secretbox key. */
  readonly keepsAescbc?: boolean;
  readonly installImage?: string;
  readonly installExtraKernelArgs?: readonly string[];
  /** For Talos' own certificates and the API server's. */
  readonly certSANs?: readonly string[];
  readonly dnsDomain?: string;
  readonly podSubnets?: readonly string[];
  readonly serviceSubnets?: readonly string[];
  /** On unless false. */
  readonly discovery?: boolean;
  readonly allowSchedulingOnControlPlanes?: boolean;
  /** Leaves out the label that excludes a control plane from load balancers. talosctl has no such option. */
  readonly servesLoadBalancers?: boolean;
  /** Host to endpoints. */
  readonly registryMirrors?: Readonly<Record<string, readonly string[]>>;
  /** Host to PEM text. */
  readonly registryCACerts?: Readonly<Record<string, string>>;
  readonly registryInsecure?: readonly string[];
  readonly sysctls?: Readonly<Record<string, string>>;
  /** 0 switches KubePrism off. */
  readonly kubePrismPort?: number;
  readonly localAPIServerPort?: number;
  readonly kubeSpan?: boolean;
  readonly cni?: CniChoice;
  readonly debug?: boolean;
  readonly persist?: boolean;
  readonly forwardKubeDNSToHost?: boolean;
  readonly skipUnattendedInstall?: boolean;
  /** No Kubernetes and no etcd: `talosctl gen config --skip-k8s-etcd` of 1.14. */
  readonly skipKubernetes?: boolean;
}

export interface CniChoice {
  readonly name: string;
  readonly urls?: readonly string[];
}

export type MachineType = 'controlplane' | 'worker';

/** The input with defaults, and the machine type it is for. */
export interface Generation {
  readonly type: MachineType;
  readonly minor: TalosMinor;
  readonly contract: VersionContract;
  readonly clusterName: string;
  readonly endpoint: string;
  readonly bundle: SecretsBundle;
  readonly kubernetes: string;
  readonly options: GenerateOptions;
  readonly certSANs: readonly string[];
  readonly apiServerSANs: readonly string[];
  readonly dnsDomain: string;
  readonly podSubnets: readonly string[];
  readonly serviceSubnets: readonly string[];
  readonly discovery: boolean;
}

export function completeInput(input: GenerateInput, type: MachineType): Generation {
  const options = input.options ?? {};
  const minor = tablesOf(input.talos).minor;
  const contract = contractWithin(minor, input.contract ?? input.talos);
  const url = parseGoUrl(input.endpoint, minor);
  const isIpv6 = canonicalAddress(input.endpoint)?.includes(':') === true;
  const certSANs = options.certSANs ?? [];
  // Asked for an older contract, Talos writes its Kubernetes all the same, without etcd and the bootstrap token: no node starts with that.
  if (options.skipKubernetes === true && !hasKubernetesDocuments(contract)) {
    throw new IchorError('invalid-input', `Talos ${contract} cannot be configured without Kubernetes`, {
      hint: 'This needs Talos v1.14 or later.',
    });
  }
  if (input.kubernetes === '' && isAtLeastMinor(minor, '1.14'))
    throw new IchorError(
      'invalid-input',
      'the Kubernetes version is empty: Talos 1.14 and later need one to name images by',
    );
  return {
    type,
    minor,
    contract,
    clusterName: input.clusterName,
    endpoint: formatGoUrl(url),
    bundle: input.bundle,
    kubernetes: (input.kubernetes ?? defaultKubernetesVersion(minor)).replace(/^v/, ''),
    options,
    certSANs,
    apiServerSANs: namesEndpointInApiServer(contract) ? [hostnameOf(url), ...certSANs] : certSANs,
    dnsDomain: options.dnsDomain ?? 'cluster.local',
    podSubnets: options.podSubnets ?? [isIpv6 ? 'fc00:db8:10::/56' : '10.244.0.0/16'],
    serviceSubnets: options.serviceSubnets ?? [isIpv6 ? 'fc00:db8:20::/112' : '10.96.0.0/12'],
    discovery: options.discovery ?? true,
  };
}

/** A generator knows nothing beyond its own release: newer contracts are its newest. */
function contractWithin(minor: TalosMinor, text: string): VersionContract {
  const asked = parseContract(text);
  return isAtLeastMinor(asked, minor) ? minor : asked;
}

/** The values that a condition lets through; for objects whose keys depend on the version. */
export function when<Fields extends object>(condition: boolean, fields: Fields): Fields | Record<never, never> {
  return condition ? fields : {};
}
