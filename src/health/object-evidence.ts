/** The evidence about the Kubernetes objects that every workload depends on. Names of namespaced objects are `NAMESPACE/NAME`. */
import type { LogLine } from './evidence.ts';

export interface ObjectReadings {
  /** The Services of kube-system, of webhooks and of APIServices, those with port 53, and `default/kubernetes`. */
  readonly services: readonly ServiceEvidence[];
  /** Admission webhooks that call a Service and fail closed. */
  readonly webhooks: readonly { readonly name: string; readonly configuration: string; readonly service: string }[];
  readonly refusals: readonly Refusal[];
  /** The refusals that a workload's controller still reports, although their webhook no longer exists. */
  readonly endedRefusals: readonly Refusal[];
  /** Permissions that system components need but lack. */
  readonly denials: readonly string[];
  /** How long the control plane's pods have run without a restart. Leases and logs are unreliable right after a restart. */
  readonly settledMs: number;
  /** The Leases of the kubelets, the scheduler and the controller manager. */
  readonly leases: readonly { readonly name: string; readonly holder: string; readonly ageMs: number }[];
  /** Objects that the scheduler or the controller manager has not processed yet. */
  readonly backlog: readonly { readonly component: string; readonly object: string; readonly ageMs: number }[];
  readonly disabledControllers: readonly string[];
  readonly deletions: readonly Deletion[];
  readonly placements: readonly Placement[];
  /** The API server's error when it calls a Node's kubelet. */
  readonly kubeletErrors: readonly { readonly node: string; readonly error: string }[];
  /** The NetworkPolicies that together cut CoreDNS off. */
  readonly dnsPolicies: readonly string[];
  /** The NetworkPolicies of a cluster on flannel in which nothing enforces them. */
  readonly ignoredPolicies: readonly string[];
  /** The last error of each pod behind an unavailable APIService. */
  readonly apiErrors: readonly { readonly service: string; readonly pod: string; readonly text: string }[];
  /** The zones of CoreDNS' `kubernetes` plugin. Undefined if they cannot be determined from the Corefile. */
  readonly dnsZones: readonly string[] | undefined;
  /** The last errors of kube-proxy, CoreDNS and the CNI's agents. */
  readonly podLogs: readonly { readonly pod: string; readonly node: string; readonly lines: readonly LogLine[] }[];
  /** The last lines of error level of the pods in kube-system and of the CNI's agents, except those that healthy pods log too. */
  readonly podErrors: ObjectReadings['podLogs'];
  /** Each API server's last failure to reach an OIDC issuer. */
  readonly issuerErrors: readonly (LogLine & { readonly node: string })[];
}

export interface ServiceEvidence {
  readonly name: string;
  /** Empty for a headless Service and for an ExternalName. */
  readonly clusterIps: readonly string[];
  readonly isExternal: boolean;
  readonly selector: string;
  /** The addresses of the Service's ready endpoints. */
  readonly ready: readonly string[];
  /** The Node of each pod that the selector matches. */
  readonly podNodes: readonly string[];
  /** True if one of these pods has only just been started. */
  readonly isStarting: boolean;
  /** The Service's ports. `isDeclared` is false if its pods declare container ports and the target port is not among them. */
  readonly ports: readonly { readonly port: string; readonly target: string; readonly isDeclared: boolean }[];
}

/** The API server has refused to create something. */
export interface Refusal {
  /** The workload whose pod was refused, such as `Deployment kube-system/coredns`. */
  readonly object: string;
  readonly message: string;
  /** The request's origin: the workload's controller, a dry run of the workload's pod, or a dry run of a sample object. */
  readonly by: 'controller' | 'dry-run' | 'sample';
}

export interface Deletion {
  readonly object: string;
  /** The time since the grace period ended. */
  readonly overdueMs: number;
  readonly why: string;
  readonly node?: string;
}

/** The pod ranges, taints and pods assigned to a Node. */
export interface Placement {
  readonly node: string;
  readonly ageMs: number;
  readonly podRanges: readonly string[];
  readonly taints: readonly string[];
  readonly pods: number;
  readonly daemonSets: readonly string[];
}

export interface UnavailableApi {
  readonly name: string;
  readonly service: string;
  readonly reason: string;
  readonly message: string;
  /** Milliseconds since the epoch. */
  readonly since: number;
}

/** The result of `ichor doctor --probe` from one Node. */
export type ProbeResult =
  | {
      readonly kind: 'tested';
      readonly node: string;
      /** The Nodes whose server pods were called. */
      readonly peers: readonly string[];
      /** The failed tests: `pod:NODE`, `large:NODE`, `service`, `api`, `dns`, `upstream`, `outside`, `schedule`, `log` or `pull:REGISTRY`. */
      readonly failed: readonly string[];
      /** The error of a failed test, where it has one. */
      readonly errors?: Readonly<Record<string, string>>;
      /** The registries through which an image was resolved. */
      readonly pulled?: readonly string[];
      /** The servers that the test `outside` has asked. */
      readonly nameServers?: readonly string[];
    }
  /** `stuck`: the Node did not run the pod. `untested`: the pod was refused, its image is unusable, or there is no verdict. */
  | {
      readonly kind: 'stuck' | 'untested';
      readonly node: string;
      readonly why: string;
      /** Why there is no verdict: the pod was still starting, or the API did not answer. */
      readonly open?: 'starting' | 'unread';
    };
