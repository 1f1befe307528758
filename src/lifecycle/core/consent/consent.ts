/** Defines consents. With each one a person accepts one loss, by `--confirm ACTION:SUBJECT` or by answering a question. */
import { shellWord } from '../../../base/shell-word.ts';
import { groupBy } from '../../../base/node-names.ts';
import { summarizeContents } from '../../../images/disks/foreign.ts';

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

/** A token is a consent as it is passed to `--confirm`, such as `erase:w-1/nvme0n1`. */
export type ConsentToken = `${ConsentAction}:${string}`;

/** Holds the given consents, as `ACTION:SUBJECT` strings. */
export type Confirmed = ReadonlySet<string>;

export interface Consent {
  readonly action: ConsentAction;
  /** The subject is a node, one of its components (`w-1/nvme0n1`), or a cluster-wide item (`gate/ceph`). */
  readonly subject: string;
  /** What is lost or put at risk, as a sentence without a full stop. */
  readonly loss: string;
  /** The data that the node loses, if the consent is about that. */
  readonly erases?: string;
  /** A missing `required` consent refuses the plan, and a missing `optional` one skips part of the work. An `override` is never prompted for. */
  readonly need: 'required' | 'optional' | 'override';
  readonly node?: string;
  /** Suggests an alternative to consenting. */
  readonly hint?: string;
  /** A broader `--confirm` value that grants this consent along with others in the plan. */
  readonly coveredBy?: ConsentToken;
}

export interface PlannedConsent extends Consent {
  /** The `--confirm` value that granted the consent. It is absent if it was not granted. */
  readonly givenAs?: string;
}

export function consentToken({ action, subject }: Pick<Consent, 'action' | 'subject'>): ConsentToken {
  return `${action}:${subject}`;
}

/** Returns the fewest `--confirm` values that grant all these consents. */
export function consentTokens(consents: readonly Consent[]): readonly ConsentToken[] {
  return [...new Set(consents.map((consent) => consent.coveredBy ?? consentToken(consent)))];
}

export function withoutCover(consent: Consent): Consent {
  const { coveredBy: _, ...single } = consent;
  return single;
}

/** Formats the flag for a hint, optionally after `command`: `` `--confirm reboot:w-1,reboot:w-2` ``. */
export function confirmText(tokens: readonly string[], command = ''): string {
  return `\`${command === '' ? '' : `${command} `}--confirm ${[...new Set(tokens)].map(shellWord).join(',')}\``;
}

export const SYNC_MANIFESTS = 'sync:manifests';
export const SKIP_WINDOW = 'skip:window';
export const SKIP_GATES = 'skip:gates';
export const SKIP_RESTORE = 'skip:volume-restore';
export const SKIP_UNTESTED = 'skip:untested-talos';
export const ERASE_PVCS: ConsentToken = 'erase:pvc/all';
export const ERASE_KEPT = 'erase:kept-secrets';

/** Returns a predicate that is true for the gates that the user chose to skip. */
export function skippedGates(confirmed: Confirmed): (gate: string) => boolean {
  return (gate) => confirmed.has(SKIP_GATES) || confirmed.has(`skip:gate/${gate}`);
}

/** Returns the consent to destroy the cluster. It is the only one that lets a teardown give up etcd's quorum. */
export function destroyConsent(cluster: string): Consent {
  const loss = `this destroys the cluster ${cluster}. All etcd data will be lost, and all pods will be stopped without a drain`;
  return { action: 'destroy', subject: cluster, loss, need: 'required' };
}

/** Returns the `--confirm` value that allows destroying the cluster and erasing the plan's system disks, but no data disks. */
export function systemDisksToken(cluster: string): ConsentToken {
  return `destroy:${cluster}/system-disks`;
}

/** Returns the `--confirm` value that prepares the cluster for a network at another place, and powers it off. */
export function offlineMoveToken(cluster: string): ConsentToken {
  return `move:${cluster}/offline`;
}

/** Returns the `--confirm` value that starts an empty etcd in place of a backup or an unfinished restore. */
export function emptyEtcdToken(cluster: string): ConsentToken {
  return `forget:${cluster}/etcd`;
}

/** Returns the fields of the consent with which a user accepts that the node loses this data. */
export function dataLoss(node: string, erases: string): Pick<Consent, 'node' | 'loss' | 'erases'> {
  return { node, loss: `${node} would lose ${erases}`, erases };
}

/** Returns the consents' losses, for display. Nodes that lose the same data share a sentence. */
export function lossSentences(consents: readonly Consent[]): readonly string[] {
  return [...groupBy(consents, (consent) => consent.erases ?? consent.loss)].flatMap(([data, alike]) => {
    const isPlain = alike.every(({ node = '', loss }) => loss === dataLoss(node, data).loss);
    if (!isPlain) return [...new Set(alike.map(({ loss }) => loss))];
    const nodes = [...new Set(alike.map(({ node }) => node))];
    const who = `${nodes.length > 1 ? 'each of ' : ''}${nodes.join(', ')}`;
    return dataLoss(who, summarizeContents(data.split(', ')).join(', ')).loss;
  });
}
