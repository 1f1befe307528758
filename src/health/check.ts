/** The parts of a health condition: a name, its stage, and a look at the running cluster. */
import type { BalancerLook } from '../kubernetes/balancer-look.ts';
import type { KubernetesSession } from '../kubernetes/port.ts';
import type { WantedImage } from '../images/drift.ts';
import type { Cluster, NodeSpec } from '../spec/model.ts';
import type { TalosNodeSession } from '../talos-api/port.ts';
import type { Condition, ConditionStage } from './condition.ts';

export interface HealthInput {
  readonly cluster: Cluster;
  readonly nodes: readonly HealthNode[];
  /** A session to a control plane's own API server, or why there is none. */
  readonly kubernetes:
    | { readonly kind: 'open'; readonly session: KubernetesSession }
    | { readonly kind: 'closed'; readonly why: string };
  /** To the address that clients use, which may be a VIP or a load balancer; the caller closes it. */
  readonly openEndpoint?: () => KubernetesSession;
  /** Why the API server at a control plane's address is not ready; undefined when it is, and when no answer gets here. */
  readonly whyApiServerIsDown?: (address: string) => Promise<string | undefined>;
  /** The backends of a load balancer in front of the API, by the addresses of the nodes. */
  readonly readBalancer?: (addresses: ReadonlyMap<string, string>) => Promise<BalancerLook | undefined>;
  /** The image that each node should run, by its name. */
  readonly images: ReadonlyMap<string, WantedImage>;
  /** Parts are checked even if something before them fails: for a look that nothing waits for. */
  readonly isThorough?: boolean;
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
  /** Conditions of later stages cannot be met while this one fails. */
  readonly isBasis?: true;
  check(input: HealthInput): Promise<Verdict>;
}

export type Verdict = Pick<Condition, 'state' | 'message' | 'evidence' | 'isLasting' | 'hint' | 'failure'>;

export function succeeded(message: string, evidence: readonly string[] = []): Verdict {
  return { state: 'succeeded', message, evidence };
}

export function failed(message: string, evidence: readonly string[] = []): Verdict {
  return { state: 'failed', message, evidence };
}

/** It stays this way until a person acts: nothing else has to wait for it. */
export function failedForGood(message: string, evidence: readonly string[] = []): Verdict {
  return { state: 'failed', message, evidence, isLasting: true };
}

export function skipped(message: string): Verdict {
  return { state: 'skipped', message, evidence: [] };
}

const AFTER = 'comes after: ';

/** It depends on another condition that is not met. */
export function notAsked(basis: string): Verdict {
  return { state: 'running', message: `${AFTER}${basis}`, evidence: [] };
}

/** Not even on a part of the nodes. */
export function isNotAsked({ state, message }: Verdict): boolean {
  return state === 'running' && (message.startsWith(AFTER) || message.startsWith('0 of '));
}

export function waiting(message: string, evidence: readonly string[] = []): Verdict {
  return { state: 'waiting', message, evidence };
}
