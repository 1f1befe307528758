/** Types and verdict helpers for health checks against the running cluster. */
import type { BalancerReport } from '../kubernetes/inspect-balancer.ts';
import type { KubernetesSession } from '../kubernetes/port.ts';
import type { WantedImage } from '../images/drift.ts';
import type { Cluster, NodeSpec } from '../spec/model.ts';
import type { TalosNodeSession } from '../talos-api/port.ts';
import type { Condition, ConditionStage } from './condition.ts';
import type { ClusterDns } from '../spec/cluster-dns.ts';
import type { PendingEdits } from './pending-edits.ts';

export interface HealthInput {
  readonly cluster: Cluster;
  readonly nodes: readonly HealthNode[];
  /** A session to a control plane's own API server, or why there is none. */
  readonly kubernetes:
    | { readonly kind: 'open'; readonly session: KubernetesSession }
    | { readonly kind: 'closed'; readonly why: string };
  /** Opens a session to the client endpoint, which may be a VIP or a load balancer. The caller closes the session. */
  readonly openEndpoint?: () => KubernetesSession;
  /** Why the API server at this address is not ready. Undefined if it is ready, or unreachable from here. */
  readonly whyApiServerIsDown?: (address: string) => Promise<string | undefined>;
  /** Finds the backends of the API load balancer, given the node addresses. */
  readonly readBalancer?: (addresses: ReadonlyMap<string, string>) => Promise<BalancerReport | undefined>;
  /** Where the file's pods ask for names. Default: at Talos' own CoreDNS. */
  readonly dns?: ClusterDns;
  /** The desired image, keyed by node name. */
  readonly images: ReadonlyMap<string, WantedImage>;
  /**
   * Check images, hardware and features (the `parts` stage) even if an earlier stage fails. Meant for one-off checks, not for a run that polls
   * until the cluster is healthy.
   */
  readonly isThorough?: boolean;
  /** Runs only the checks with these names. */
  readonly only?: ReadonlySet<string>;
  /** Absent in a run, whose checks expect everything that the file says. */
  readonly pending?: PendingEdits;
  /** Milliseconds since the epoch, to tell work in progress from a stall. */
  readonly now?: number;
  readonly signal: AbortSignal;
}

export type HealthNode =
  | { readonly kind: 'open'; readonly spec: NodeSpec; readonly address: string; readonly session: TalosNodeSession }
  | { readonly kind: 'closed'; readonly spec: NodeSpec; readonly why: string };

export type OpenNode = HealthNode & { readonly kind: 'open' };

export interface HealthCheck {
  readonly name: string;
  readonly title: string;
  readonly stage: ConditionStage;
  /** Marks a prerequisite: the conditions of later stages cannot be met while this check fails. */
  readonly isPrerequisite?: true;
  check(input: HealthInput): Promise<Verdict>;
}

export type Verdict = Omit<Condition, 'name' | 'title' | 'stage'>;

export function succeeded(message: string, evidence: readonly string[] = []): Verdict {
  return { state: 'succeeded', message, evidence };
}

export function failed(message: string, evidence: readonly string[] = []): Verdict {
  return { state: 'failed', message, evidence };
}

/** A failure that lasts until a person acts, so waiting is pointless. */
export function failedPermanently(message: string, evidence: readonly string[] = []): Verdict {
  return { state: 'failed', message, evidence, isLasting: true };
}

export function skipped(message: string): Verdict {
  return { state: 'skipped', message, evidence: [] };
}

/** The verdict of a check that was not run because the condition `basis` is not met. */
export function notChecked(basis: string): Verdict {
  return { state: 'running', message: `not checked until this passes: ${basis}`, evidence: [], isNotChecked: true };
}

export function waiting(message: string, evidence: readonly string[] = []): Verdict {
  return { state: 'waiting', message, evidence };
}
