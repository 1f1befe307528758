/** A health rule describes one fault: how it is recognised, why it happens and what fixes it. */
import type { NodeEvidence } from './evidence.ts';
import type { Source } from './sources.ts';
import type { Remedy } from './remedy.ts';
import type { Need, RuleEvidence, With } from './needs.ts';
import type { VitalName } from './vitals/vitals.ts';

/** The cluster's components in start-up order. The cause of a fault is always in an earlier component. */
export const COMPONENTS = [
  'bundle',
  'machine',
  'link',
  'gateway',
  'dns',
  'time',
  'peers',
  'disk',
  'images',
  'install',
  'runtime',
  'etcd-member',
  'etcd',
  'kubelet',
  'control-plane',
  'api',
  'manifests',
  'permissions',
  'controllers',
  'endpoint',
  'talos-api',
  'extensions',
  'cni',
  'node',
  'admission',
  'aggregation',
  'pod-traffic',
  'workloads',
  'services',
  'lookups',
  'deletions',
  'client',
  'upkeep',
  'health',
] as const;

/** The components that run in pods or need their network. A fault of pod traffic alone reaches no others. */
export const POD_COMPONENTS: readonly Component[] = [
  'admission',
  'aggregation',
  'pod-traffic',
  'workloads',
  'services',
  'lookups',
  'deletions',
  'health',
];

export type Component = (typeof COMPONENTS)[number];

/**
 * The program that prints an error text. A test verifies that the program contains the text. An `other` text is of another program or
 * release, and `texts.test.ts` names the source in which it was read. Nobody has seen the source of an `assumed` one.
 */
export type MessageSource =
  | 'talos'
  | 'talosctl'
  | 'etcd'
  | 'kubelet'
  | 'apiserver'
  | 'containerd'
  | 'other'
  | 'assumed';

export type Severity = 'error' | 'warning';

/** Which commands an error fails, besides `ichor doctor`. `status` fails `ichor status`; `run` also fails a run such as `ichor apply`. */
export type FailureScope = 'status' | 'run';

/** A phase in which some of a node's components are expected to be down: an install or boot, an Ichor run, or the minutes after an API server's restart. */
export type Transition = 'boot' | 'run' | 'restart';

/**
 * A path such as `machine.kubelet.extraArgs` or `ResolverConfig.nameservers`, without list positions. It covers all settings below it. A `quoted`
 * one counts only if the evidence has its key or value.
 */
export type SettingPattern = string | { readonly quoted: string };

export interface ObjectPattern {
  readonly kinds: readonly string[];
  /** Whose objects they are. Default: the part or add-on that the evidence names. */
  readonly of?: 'coredns' | 'kube-proxy' | 'cni';
}

export interface Rule {
  /** Stable, kebab-case, and equal to the rule's file name. */
  readonly id: string;
  readonly component: Component;
  /**
   * The components whose faults can cause this fault. Listing the rule's own component makes the rule a fallback: it is dropped if a more
   * specific rule for that component also finds an error.
   */
  readonly follows?: readonly Component[];
  /**
   * The only rules and components whose faults this one can produce. Absent if it takes its whole component down, and so can produce all that
   * follows that.
   */
  readonly produces?: readonly string[];
  /** The evidence sources that the rule requires; it may use others too. Absent if the rule has no `find`. */
  readonly reads?: readonly Source[];
  /** Absent for an advisory rule, which fails no run and blocks no repair. */
  readonly fails?: FailureScope;
  /**
   * Declares the state final: returns the services and static pods of an affected node that stay down until a command repairs it. A run stops
   * waiting for them. Not for a fault that a person can end while the run waits, as with power, a key or a push.
   */
  readonly finalFor?: (node: NodeEvidence) => readonly string[];
  /** The phases (boot, Ichor run, restart of an API server) during which this fault is expected. */
  readonly normalDuring?: readonly Transition[];
  /** A warning is a risk, not yet a fault. Default: `error`. */
  readonly severity?: Severity;
  /** The fault, as a sentence without a full stop. */
  readonly title: string;
  readonly why: string;
  /** How to fix the fault. */
  readonly remedy: Remedy;
  /**
   * The settings of the machine config that can cause the fault. `origin/advice.ts` then names the file's line, or replaces `remedy` if the
   * setting is not from the file. Empty if `remedy` speaks of the file although no setting of the config is at fault.
   */
  readonly settings?: readonly SettingPattern[];
  /** The objects of Talos' manifests or of an add-on that can cause the fault if somebody edits them. */
  readonly objects?: ObjectPattern;
  /** No machine config can produce the fault, so it takes no change back. */
  readonly isOfObject?: true;
  /** Replaces `remedy` if neither the file nor the node's config has such a setting. */
  readonly withoutSetting?: Remedy;
  /** What is left to do once the setting is corrected, wherever it came from. It begins with a space. */
  readonly afterwards?: Remedy;
  /** The service or static pod that keeps failing. Unless a setting is at fault, `origin/renewal.ts` adds the ways to renew it. */
  readonly renews?: string;
  /** Parts of error messages; `…` stands for anything. Case does not matter. A phrase that others print too needs a sign in `messages/signs.ts`. */
  readonly texts?: Readonly<Partial<Record<MessageSource, readonly string[]>>>;
  /** The facts and kinds without which the rule does not run. Its result is unknown if one of them is unread. Set by `defineRule`. */
  readonly needs?: readonly Need[];
  /**
   * The facts that only add to what the rule finds. The rule also runs without them, and then sees them as empty. If one is unread, the rule's
   * findings stand, but its result is never good.
   */
  readonly uses?: readonly Need[];
  /** The result is unknown for a control plane whose etcd has not reported its size. */
  readonly needsEtcdSize?: true;
  /** The result is unknown for a node on which one of these readings has failed. */
  readonly vitals?: readonly VitalName[];
  /** Whether the evidence may be a log line, which an alert must not quote. By default, the rule's sources decide. */
  readonly quotesLogs?: boolean;
  /** Absent if the fault shows only in a command's error message. */
  readonly find?: Finder;
}

/** Tests whether a message matches one of the patterns in the rule's `texts`. */
export type TextMatcher = (text: string) => boolean;

export type Finder<Seen = RuleEvidence> = (evidence: Seen, matches: TextMatcher) => readonly Detection[];

/** Defines a rule that declares facts or kinds. Its `find` sees exactly these, beside the evidence that every rule sees. */
export function defineRule<const Needed extends Need = never, const Used extends Need = never>(
  rule: Omit<Rule, 'needs' | 'uses' | 'find'> & {
    readonly needs?: readonly Needed[];
    readonly uses?: readonly Used[];
    readonly find: Finder<With<Needed | Used>>;
  },
): Rule {
  // The judge passes what `needs` and `uses` list.
  return rule as Rule;
}

export interface Detection {
  /** Absent for a fault of the whole cluster. */
  readonly node?: string;
  /** Other nodes whose faults may cause this fault, or result from it. */
  readonly involves?: readonly string[];
  /** Components that cannot be examined because of this fault. Their apparent failures are not reported. */
  readonly hides?: readonly Component[];
  /** Replaces the rule's title. */
  readonly message?: string;
  readonly evidence: readonly string[];
  /** The service whose crash loop is the first line of the evidence. */
  readonly crashes?: string;
  readonly remedy?: Remedy;
  readonly severity?: Severity;
  readonly fails?: FailureScope;
  readonly normalDuring?: readonly Transition[];
  /** Those of the rule's `follows` that can produce this very evidence. */
  readonly follows?: readonly Component[];
  /** The workloads that the fault is about, each as the start of its pods' `NAMESPACE/NAME`. */
  readonly workloads?: readonly string[];
  /** Nothing else depends on `workloads`, so the fault explains only faults that name one of them. */
  readonly isConfined?: boolean;
  /** Replace those of the rule. */
  readonly produces?: readonly string[];
  readonly settings?: readonly SettingPattern[];
  readonly objects?: ObjectPattern;
  readonly isOfObject?: true;
  readonly withoutSetting?: Remedy;
  readonly renews?: string;
  /** The user's objects that are at fault, such as `ResourceQuota kube-system/small`. An inline manifest of the file may define them. */
  readonly culprits?: readonly string[];
  /** Distinguishes faults of the same rule: the name of a check or certificate. */
  readonly subject?: string;
  /** Builds the `ichor status` line for all nodes with this fault. Default: the message and the first line of evidence. */
  readonly summary?: (nodes: string, isPlural: boolean) => string;
  /** True if the fault often clears within seconds, like a VIP move or a slow answer. It is observed again before a verdict. */
  readonly mayPass?: boolean;
  /** When the fault began, if the evidence shows that. */
  readonly since?: number;
  /** The affected pod, as `NAMESPACE/NAME`. */
  readonly pod?: string;
}

export interface RuleDetection extends Detection {
  readonly rule: Rule;
}

/** The same fault on one or more nodes. */
export type Problem = readonly [RuleDetection, ...RuleDetection[]];

export function isError({ severity, rule }: RuleDetection): boolean {
  return (severity ?? rule.severity) !== 'warning';
}

export function matcherOf({ texts = {} }: Rule): TextMatcher {
  const patterns = Object.values(texts).flatMap((all) => all.map((text) => splitPattern(text.toLowerCase())));
  return (text) => {
    // Strip backslashes, because logs escape the errors that they quote.
    const plain = text.toLowerCase().replaceAll('\\', '');
    return patterns.some((pieces) => hasInOrder(plain, pieces));
  };
}

/** Splits a pattern at `…`. The surrounding spaces are only for readability. */
export function splitPattern(text: string): readonly string[] {
  return text.split('…').map((piece) => piece.trim());
}

function hasInOrder(text: string, pieces: readonly string[]): boolean {
  let from = 0;
  return pieces.every((piece) => {
    const at = text.indexOf(piece, from);
    from = at + piece.length;
    return at >= 0;
  });
}
