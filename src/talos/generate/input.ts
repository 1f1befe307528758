/** The input of config generation, and its form with all defaults applied. */
import { IchorError } from '../../base/errors.ts';
import { isAtLeastMinor } from '../../catalog/version.ts';
import { releaseWithTables, type TalosMinor } from '../../catalog/versions.ts';
import {
  defaultKubernetesVersion,
  hasKubernetesDocuments,
  addsEndpointToCertSans,
  parseContract,
} from '../contract.ts';
import type { VersionContract } from '../contract.ts';
import { patchNumber } from '../documents/patch-releases.ts';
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
  /** The version contract, if it is older than `talos`. `current` means the newest contract. */
  readonly contract?: string;
  /** The Kubernetes version, with or without `v`. Defaults to the one that this Talos version uses. */
  readonly kubernetes?: string;
  readonly options?: GenerateOptions;
  /** Patch texts. Common patches are applied before those for the machine type. */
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
  /**
   * Matches a symlinked install disk through `disk.symlinks`. If unset, the selector is the one that talosctl writes, which never
   * matches a symlink.
   */
  readonly findsLinks?: boolean;
  /** Keeps the AES-CBC key of a bundle from Talos 1.2 or older. Talos' generator drops it, or leaves out the `identity` provider. */
  readonly keepsAescbc?: boolean;
  /** Writes etcd's settings as `cluster.etcd`, also where talosctl writes documents. */
  readonly keepsEtcdFields?: boolean;
  /** Leaves out `trustdCheckExtKeyUsage`, with which a worker gets no certificate from a control plane before Talos 1.15. */
  readonly skipsTrustdCheck?: boolean;
  readonly installImage?: string;
  readonly installExtraKernelArgs?: readonly string[];
  /** Extra names for the Talos API and API server certificates. */
  readonly certSANs?: readonly string[];
  readonly dnsDomain?: string;
  readonly podSubnets?: readonly string[];
  readonly serviceSubnets?: readonly string[];
  /** Enables cluster discovery. Default: true. */
  readonly discovery?: boolean;
  readonly allowSchedulingOnControlPlanes?: boolean;
  /** Leaves out the label that excludes a control plane from load balancers. talosctl has no such option. */
  readonly servesLoadBalancers?: boolean;
  /** Maps each registry host to its mirror endpoints. */
  readonly registryMirrors?: Readonly<Record<string, readonly string[]>>;
  /** Maps each registry host to its CA certificate in PEM. */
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
  readonly patch: number;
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
  const minor = releaseWithTables(input.talos).minor;
  const contract = cappedContract(minor, input.contract ?? input.talos);
  const url = parseGoUrl(input.endpoint, minor);
  const isIpv6 = canonicalAddress(input.endpoint)?.includes(':') === true;
  const certSANs = options.certSANs ?? [];

  // With an older contract, Talos still writes the Kubernetes settings but omits etcd and the bootstrap token, so the node cannot start.
  if (options.skipKubernetes === true && !hasKubernetesDocuments(contract)) {
    throw new IchorError('invalid-input', `Talos ${contract} cannot be configured without Kubernetes`, {
      hint: 'This needs Talos v1.14 or later.',
    });
  }

  if (input.kubernetes === '' && isAtLeastMinor(minor, '1.14'))
    throw new IchorError(
      'invalid-input',
      'the Kubernetes version is empty: Talos 1.14 and later need a version for the image tags',
    );

  return {
    type,
    minor,
    patch: patchNumber(input.talos),
    contract,
    clusterName: input.clusterName,
    endpoint: formatGoUrl(url),
    bundle: input.bundle,
    kubernetes: (input.kubernetes ?? defaultKubernetesVersion(minor)).replace(/^v/, ''),
    options,
    certSANs,
    apiServerSANs: addsEndpointToCertSans(contract) ? [hostnameOf(url), ...certSANs] : certSANs,
    dnsDomain: options.dnsDomain ?? 'cluster.local',
    podSubnets: options.podSubnets ?? [isIpv6 ? 'fc00:db8:10::/56' : '10.244.0.0/16'],
    serviceSubnets: options.serviceSubnets ?? [isIpv6 ? 'fc00:db8:20::/112' : '10.96.0.0/12'],
    discovery: options.discovery ?? true,
  };
}

/** Caps the contract at the generator's own minor. */
function cappedContract(minor: TalosMinor, text: string): VersionContract {
  const requestedContract = parseContract(text);
  return isAtLeastMinor(requestedContract, minor) ? minor : requestedContract;
}

/** Returns `fields` if the condition holds, otherwise an empty object to spread. */
export function when<Fields extends object>(condition: boolean, fields: Fields): Fields | Record<never, never> {
  return condition ? fields : {};
}
