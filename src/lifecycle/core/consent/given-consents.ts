/** Matches the user's `--confirm` values and prompt answers against the consents that plans need. Only this file sees the values as typed. */
import { IchorError } from '../../../base/errors.ts';
import { byRule } from '../../../reference/rules/rules.ts';
import type { Finding } from '../../../spec/finding.ts';
import {
  confirmText,
  CONSENT_ACTIONS,
  emptyEtcdToken,
  ERASE_KEPT,
  offlineMoveToken,
  SKIP_GATES,
  SKIP_RESTORE,
  SKIP_UNTESTED,
  SKIP_WINDOW,
  SYNC_MANIFESTS,
  systemDisksToken,
  consentToken,
  type Consent,
  type ConsentToken,
  type PlannedConsent,
} from './consent.ts';
import { NOTHING_CHANGED } from '../../../base/no-change.ts';

const FIXED_CONSENTS: readonly ConsentToken[] = [
  SKIP_GATES,
  SKIP_RESTORE,
  SKIP_UNTESTED,
  SKIP_WINDOW,
  SYNC_MANIFESTS,
  ERASE_KEPT,
];

/** Lists the things that a consent can be about. */
export interface Subjects {
  readonly cluster: string;
  readonly machines: readonly string[];
  readonly addons: readonly string[];
  readonly gates: readonly string[];
  readonly factories: readonly string[];
}

export class GivenConsents {
  /** The granted consents, which planners and steps check. It grows as the user answers prompts. */
  readonly words = new Set<string>();
  readonly #given: Set<string>;
  /** The consents granted through their `coveredBy` value. */
  readonly #covered = new Set<string>();

  constructor(typed: Iterable<string>) {
    this.#given = new Set(typed);
    this.#updateWords();
  }

  grant(consent: Consent): void {
    this.#given.add(consentToken(consent));
    this.#updateWords();
  }

  /** Runs `task` as if these missing consents were given. They are missing again afterwards. */
  async assuming<T>(consents: readonly Consent[], task: () => Promise<T>): Promise<T> {
    for (const consent of consents) this.grant(consent);
    try {
      return await task();
    } finally {
      for (const consent of consents) this.#given.delete(consentToken(consent));
      this.#updateWords();
    }
  }

  /** Pairs each consent with the value that grants it. A covering value grants only consents that were passed to this method. */
  match(consents: readonly Consent[]): readonly PlannedConsent[] {
    return consents.map((consent) => {
      const token = consentToken(consent);
      if (consent.coveredBy !== undefined && this.#given.has(consent.coveredBy)) {
        this.#covered.add(token);
        this.words.add(token);
        return { ...consent, givenAs: consent.coveredBy };
      }

      return this.#given.has(token) ? { ...consent, givenAs: token } : consent;
    });
  }

  /** Returns the refusal of values without an action, such as a bare `cp-1`. Its hint has the full forms that fit this plan. */
  refusalOfBareValues(consents: readonly Consent[]): IchorError | undefined {
    const bare = [...this.#given].filter((typed) => !typed.includes(':'));
    if (bare.length === 0) return undefined;

    const known = [...consents.map(consentToken), ...FIXED_CONSENTS];
    const fitting = known.filter((token) => bare.some((typed) => mentions(token, typed)));
    const advice =
      fitting.length > 0
        ? `Specify each consent in full: ${confirmText(fitting)}.`
        : 'Write it as ACTION:SUBJECT. `ichor explain consents` lists the forms.';

    return new IchorError('refused', `\`--confirm ${bare.join(',')}\` does not say which action it allows`, {
      hint: `${NOTHING_CHANGED} ${advice}`,
    });
  }

  /** Warns about values that name nothing in the cluster. Valid but unused values pass, since they may be left over from a finished run. */
  unknownWords(subjects: Subjects, consents: readonly Consent[]): readonly Finding[] {
    const needed = new Set<string>(consents.map(consentToken));
    return [...this.#given]
      .filter(
        (typed) => typed.includes(':') && !needed.has(typed) && !(hasAction(typed) && namesSomething(typed, subjects)),
      )
      .map((typed) => ({
        ...byRule('confirm-unknown'),
        message: `\`--confirm ${typed}\` has no effect: this plan does not ask for that consent`,
        hint: hasAction(typed)
          ? 'Check the name after the colon.'
          : `Write it as ACTION:SUBJECT. The actions are ${CONSENT_ACTIONS.join(', ')}.`,
      }));
  }

  #updateWords(): void {
    this.words.clear();
    for (const token of [...this.#given, ...this.#covered]) this.words.add(token);
  }
}

/** True if every part of `typed` is a part of the consent, in any order. */
function mentions(token: ConsentToken, typed: string): boolean {
  const parts = token.split(/[:/]/);
  return typed.split('/').every((part) => parts.includes(part));
}

function hasAction(token: string): boolean {
  return CONSENT_ACTIONS.some((action) => token.startsWith(`${action}:`));
}

function namesSomething(token: string, { cluster, machines, addons, gates, factories }: Subjects): boolean {
  if ([...FIXED_CONSENTS, offlineMoveToken(cluster), emptyEtcdToken(cluster)].some((known) => known === token))
    return true;

  const [action = '', subject = ''] = token.split(/:(.*)/s);
  const [head = '', name = '', ...more] = subject.split('/');
  if (head === 'addon' && ['adopt', 'downgrade'].includes(action) && addons.includes(name)) return true;
  if (action === 'downgrade' && head === 'commit') return /^[\da-f]{12}$/.test(name);
  if (action === 'erase' && head === 'pvc' && (more.length === 1 || name === 'all')) return true;
  if (action === 'overwrite' && head === 'version') return ['talos', 'kubernetes'].includes(name);

  switch (action) {
    case 'destroy':
      return subject === cluster || token === systemDisksToken(cluster);
    case 'publish':
      return factories.includes(subject);
    case 'remove':
    case 'overwrite':
      return head === 'addon' && addons.includes(name);
    // Accept any well-formed budget name here. The drain preview knows the cluster's budgets and warns about unknown ones.
    case 'suspend':
      return head === 'budget' && more.length === 1;
    case 'skip':
      if (subject === 'bootstrap-check') return true;
      return head === 'gate'
        ? gates.includes(name)
        : ['backup', 'volume-backup', 'way-back'].includes(head) && machines.includes(name);
    case 'interrupt':
      return subject === 'pod-network' || machines.includes(head);
    case 'sync':
      return false;
    default:
      return machines.includes(action === 'forget' && head === 'member' ? name : head);
  }
}
