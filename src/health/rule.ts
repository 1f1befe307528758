/** What a health rule is: one fault, how it is recognised, why it happens and what fixes it. */
import type { Evidence } from './evidence.ts';
import type { Source } from './sources.ts';

/** In the order in which a cluster comes up: a fault can only follow from one in an earlier part. */
export const PARTS = [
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

export type Part = (typeof PARTS)[number];

/** Who prints a text. A test looks for it in that program; `other` (the kernel, add-ons, Proxmox VE) cannot be checked so. */
export type Speaker = 'talos' | 'talosctl' | 'etcd' | 'kubelet' | 'apiserver' | 'containerd' | 'other';

export type Severity = 'error' | 'warning';

/** What an error fails besides `ichor doctor`. `run` includes `status`. */
export type Fails = 'status' | 'run';

/** A state in which parts of a node are expected not to work: an install or a boot, and a run of Ichor. */
export type Transition = 'boot' | 'run';

export interface Rule {
  /** kebab-case, stable, and the name of its file. */
  readonly id: string;
  readonly part: Part;
  /** Parts in which another fault explains this one. A rule that follows its own part is a fallback: a more exact rule replaces it. */
  readonly follows?: readonly Part[];
  /** The sources without which it cannot judge. Further ones may add to its evidence. Absent with `find`. */
  readonly reads?: readonly Source[];
  /** Absent for an advisory rule, which fails no run and blocks no repair. */
  readonly fails?: Fails;
  /** The transitions that explain the fault while they last. */
  readonly normalDuring?: readonly Transition[];
  /** The health checks that say the same, so that a view lists only the rule. */
  readonly restates?: readonly string[];
  /** A warning is a risk, and no fault yet. Default: `error`. */
  readonly severity?: Severity;
  /** The fault, as a sentence without a full stop. */
  readonly title: string;
  readonly why: string;
  /** NODE stands for the name of the node. */
  readonly remedy: string;
  /** Parts of error messages; `…` stands for anything. Case does not matter. */
  readonly texts?: Readonly<Partial<Record<Speaker, readonly string[]>>>;
  /** Absent where the fault shows only in the answer to a command. */
  readonly find?: Finder;
}

/** Whether a text has one of the rule's `texts`. */
export type Matches = (text: string) => boolean;

export type Finder = (evidence: Evidence, matches: Matches) => readonly Sighting[];

export interface Sighting {
  /** Absent for a fault of the whole cluster. */
  readonly node?: string;
  /** Further nodes whose faults may explain it, or follow from it. */
  readonly involves?: readonly string[];
  /** Parts that cannot be examined because of this fault. What seems to fail there is not reported. */
  readonly hides?: readonly Part[];
  /** In place of the rule's title. */
  readonly message?: string;
  readonly evidence: readonly string[];
  readonly remedy?: string;
  readonly severity?: Severity;
  readonly fails?: Fails | undefined;
  readonly normalDuring?: readonly Transition[];
  /** Tells it from other faults of the same rule: the name of a check, or of a certificate. */
  readonly subject?: string;
  /** Words the line of `ichor status` for all nodes that have this fault. Default: the message and the first evidence. */
  readonly summary?: (nodes: string, isPlural: boolean) => string;
  /** True if it often ends within seconds, like a VIP move or a slow answer. It is observed again before a verdict. */
  readonly mayPass?: boolean;
}

export function matcherOf({ texts = {} }: Rule): Matches {
  const patterns = Object.values(texts).flatMap((all) => all.map((text) => piecesOf(text.toLowerCase())));
  return (text) => {
    // Logs quote errors with escapes.
    const plain = text.toLowerCase().replaceAll('\\', '');
    return patterns.some((pieces) => hasInOrder(plain, pieces));
  };
}

/** Spaces beside `…` are only there to be read. */
export function piecesOf(text: string): readonly string[] {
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
