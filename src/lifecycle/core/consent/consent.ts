/** A consent: a person accepts one loss. It is given as `--confirm ACTION:SUBJECT`, or as the answer to a question. */
import { shellWord } from '../../../base/shell-word.ts';

export const CONSENT_ACTIONS = [
  'erase',
  'destroy',
  'reboot',
  'stop',
  'start',
  'interrupt',
  'move',
  'rename',
  'forget',
  'orphan',
  'downgrade',
  'sync',
  'remove',
  'overwrite',
  'suspend',
  'skip',
  'publish',
  'adopt',
  'install',
  'send',
] as const;

export type ConsentAction = (typeof CONSENT_ACTIONS)[number];

/** `erase:w-1/nvme0n1` */
export type ConsentWord = `${ConsentAction}:${string}`;

/** The consents that are given, as words. */
export type Confirmed = ReadonlySet<string>;

export interface Consent {
  readonly action: ConsentAction;
  /** A node, a part of one (`w-1/nvme0n1`), or a thing of the cluster (`gate/ceph`). */
  readonly subject: string;
  /** What is lost or put at risk, as a sentence without a full stop. */
  readonly loss: string;
  /** Without a `required` one the plan is refused; without an `optional` one a part of the work is left out. An `override` is never asked for. */
  readonly need: 'required' | 'optional' | 'override';
  /** The node that it is about. */
  readonly node?: string;
  /** What to do instead. */
  readonly hint?: string;
  /** One word that gives this consent together with others of its plan. */
  readonly coveredBy?: ConsentWord;
}

export interface PlannedConsent extends Consent {
  /** The word that gives it; absent while it is missing. */
  readonly givenAs?: string;
}

export function wordOf({ action, subject }: Pick<Consent, 'action' | 'subject'>): ConsentWord {
  return `${action}:${subject}`;
}

/** The fewest words that give all of these consents. */
export function wordsFor(consents: readonly Consent[]): readonly ConsentWord[] {
  return [...new Set(consents.map((consent) => consent.coveredBy ?? wordOf(consent)))];
}

/** For a hint: `` `--confirm reboot:w-1,reboot:w-2` ``. `command` goes before it. */
export function confirmText(words: readonly ConsentWord[], command = ''): string {
  return `\`${command === '' ? '' : `${command} `}--confirm ${[...new Set(words)].map(shellWord).join(',')}\``;
}

export const SYNC_MANIFESTS = 'sync:manifests';
export const SKIP_WINDOW = 'skip:window';
export const SKIP_GATES = 'skip:gates';
export const ERASE_KEPT = 'erase:kept-secrets';

/** Whether the gate of this name is not waited for. */
export function skippedGates(confirmed: Confirmed): (gate: string) => boolean {
  return (gate) => confirmed.has(SKIP_GATES) || confirmed.has(`skip:gate/${gate}`);
}

/** The one consent that gives up the quorum of etcd. */
export function destroyConsent(cluster: string): Consent {
  const loss = `the cluster ${cluster} ends: etcd loses its quorum and its data, and all pods stop without a drain`;
  return { action: 'destroy', subject: cluster, loss, need: 'required' };
}

/** Ends the cluster, and erases the system disks that the plan lists. It covers no data disk. */
export function systemDisksWord(cluster: string): ConsentWord {
  return `destroy:${cluster}/system-disks`;
}
