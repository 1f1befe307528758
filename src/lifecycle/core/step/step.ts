/**
 * A step of a plan: versioned JSON data that can be printed, stored, reviewed and run by somebody else. What a step does
 * and when it is done belongs to its kind, a file in `steps/`.
 */

/** The disturbance that the step causes, from least to most. It gives the step its default traits. */
export type Impact =
  | 'none'
  | 'live'
  | 'restart'
  | 'network'
  | 'reboot'
  | 'resize'
  | 'upgrade'
  | 'reinstall'
  | 'destroys';

export interface Step<Args extends StepArguments = StepArguments> {
  readonly v: 1;
  /** Stable for the same work on the same node: `apply-config/cp-1`. */
  readonly id: string;
  /** The name of its kind. */
  readonly kind: string;
  /** Absent for steps about the whole cluster. */
  readonly node?: string;
  readonly args: Readonly<Args>;
  readonly reason: StepReason;
  readonly impact: Impact;
  /** Conditions that must be met on the live node right before it runs, in words; the kind checks them. */
  readonly preconditions: readonly string[];
  /** The facts that the planner rested this step on. */
  readonly facts: readonly FactDigest[];
  /** Ids of the steps that must be done before. */
  readonly waitsFor: readonly string[];
  /** In words, what the step waits for while it is not done: `etcd on cp-2 to become a voter`. */
  readonly waitingFor: string;
  readonly estimateMs: number;
}

/** A step on one node. */
export interface NodeStep<Args extends StepArguments = Record<never, never>> extends Step<Args> {
  readonly node: string;
}

/** A step about the whole cluster. */
export interface ClusterStep<Args extends StepArguments = Record<never, never>> extends Step<Args> {
  readonly node?: never;
}

export type Texts = readonly string[];

export type StepArguments = Readonly<Record<string, string | number | boolean | readonly string[]>>;

export interface StepReason {
  /** The line of the spec that asks for it, `cluster.yaml:24:3`. */
  readonly spec?: string;
  /** The observed fact that makes it necessary. */
  readonly fact: string;
}

export interface FactDigest {
  /** `nodes/cp-1/stage` */
  readonly path: string;
  readonly digest: string;
}

/** Settings that a step sends: in words, and by the digests of their places in the config. */
export type ConfigChanges = { changes: Texts; places: Texts };

/** Data that a step destroys: in words, and by the subjects of the consents that it needs. */
export type Erasure = { destroys: Texts; confirm: Texts | string };
