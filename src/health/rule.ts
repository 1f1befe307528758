/** What a rule of the doctor is: one fault, how it is recognised, why it happens and what fixes it. */
import type { Evidence } from './evidence.ts';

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
  'controllers',
  'endpoint',
  'talos-api',
  'extensions',
  'cni',
  'node',
  'workloads',
  'client',
  'health',
] as const;

export type Part = (typeof PARTS)[number];

/** Who prints a text. A test looks for it in that program; `other` (the kernel, add-ons, Proxmox VE) cannot be checked so. */
export type Speaker = 'talos' | 'talosctl' | 'etcd' | 'kubelet' | 'apiserver' | 'containerd' | 'other';

export type Severity = 'error' | 'warning';

export interface Rule {
  /** kebab-case, stable, and the name of its file. */
  readonly id: string;
  readonly part: Part;
  /** Parts in which another fault explains this one. A rule that follows its own part is a fallback: a more exact rule replaces it. */
  readonly follows?: readonly Part[];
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
