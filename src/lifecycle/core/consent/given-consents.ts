/** Matches the user's `--confirm` values and prompt answers against the consents that plans need. Only this file sees the values as typed. */
import { IchorError } from '../../../base/errors.ts';
import { optional } from '../../../base/record.ts';
import { byRule } from '../../../reference/rules/rules.ts';
import type { Finding } from '../../../spec/finding.ts';
import {
  confirmText,
  CONSENT_ACTIONS,
  emptyEtcdToken,
  ERASE_KEPT,
  offlineMoveToken,
  SKIP_GATES,
  SKIP_WINDOW,
  SYNC_MANIFESTS,
  systemDisksToken,
  consentToken,
  type Consent,
  type PlannedConsent,
} from './consent.ts';
import { meaningsOf } from './short-forms.ts';
import { NOTHING_CHANGED } from '../../../base/no-change.ts';

/** Lists the things that a consent can be about. */
export interface Subjects {
  readonly cluster: string;
  readonly machines: readonly string[];
  readonly addons: readonly string[];
  readonly gates: readonly string[];
  readonly factories: readonly string[];
}

export class GivenConsents {
  /**
   * These are the granted consents that planners and steps check. It is updated as the user answers prompts and as
   * short forms are resolved.
   */
  readonly words = new Set<string>();
  readonly #meanings = new Map<string, readonly string[]>();
  /** These are the consents granted through their `coveredBy` value. */
  readonly #covered = new Set<string>();

  constructor(typed: Iterable<string>, nodes: readonly { readonly name: string }[]) {
    const names = new Set(nodes.map(({ name }) => name));
    for (const token of typed) this.#setMeanings(token, hasAction(token) ? [token] : meaningsOf(token, names));
  }

  grant(consent: Consent): void {
    this.#setMeanings(consentToken(consent), [consentToken(consent)]);
  }

  /** Runs `task` as if these missing consents were given. They are missing again afterwards. */
  async assuming<T>(consents: readonly Consent[], task: () => Promise<T>): Promise<T> {
    for (const consent of consents) this.grant(consent);
    try {
      return await task();
    } finally {
      for (const consent of consents) this.#meanings.delete(consentToken(consent));
      this.#updateWords();
    }
  }

  /** Pairs each consent with the value that grants it. A covering value grants only consents that were passed to this method. */
  match(consents: readonly Consent[]): readonly PlannedConsent[] {
    return consents.map((consent) => {
      const token = consentToken(consent);
      if (consent.coveredBy !== undefined && this.#meanings.has(consent.coveredBy)) {
        this.#covered.add(token);
        this.words.add(token);
        return { ...consent, givenAs: consent.coveredBy };
      }

      const typed = this.#meanings.has(token) ? token : [...this.#meanings].find(([, all]) => all.includes(token))?.[0];
      return { ...consent, ...optional('givenAs', typed) };
    });
  }

  /** Resolves each bare name to one kind of consent for the run. Returns an error if the plan makes a name ambiguous. */
  settle(consents: readonly Consent[]): IchorError | undefined {
    for (const [typed, meanings] of this.#meanings) {
      const meant = consents.filter((consent) => meanings.includes(consentToken(consent)));
      const words = [...new Set(meant.map(consentToken))];
      const kinds = new Set(words.map(consentGroup));

      if (kinds.size === 1)
        this.#setMeanings(
          typed,
          meanings.filter((token) => kinds.has(consentGroup(token))),
        );

      if (kinds.size > 1)
        return new IchorError(
          'refused',
          `\`--confirm ${typed}\` would allow ${words.length} different things: ${meant.map(({ loss }) => loss).join('; ')}`,
          { hint: `${NOTHING_CHANGED} List the consents that you want to give: ${confirmText(words)}.` },
        );
    }
    return undefined;
  }

  /** Warns about values that name nothing in the cluster. Valid but unused values pass, since they may be left over from a finished run. */
  unknownWords(subjects: Subjects, consents: readonly Consent[]): readonly Finding[] {
    const needed = new Set<string>(consents.map(consentToken));
    return [...this.#meanings]
      .filter(([, meanings]) => !meanings.some((token) => needed.has(token) || namesSomething(token, subjects)))
      .map(([typed]) => ({
        ...byRule('confirm-unknown'),
        message: `\`--confirm ${typed}\` has no effect: it matches nothing in this cluster`,
        hint: hasAction(typed)
          ? 'Check the name after the colon.'
          : `Write it as ACTION:SUBJECT. The actions are ${CONSENT_ACTIONS.join(', ')}.`,
      }));
  }

  #setMeanings(typed: string, meanings: readonly string[]): void {
    this.#meanings.set(typed, meanings);
    this.#updateWords();
  }

  #updateWords(): void {
    this.words.clear();
    for (const token of [...this.#meanings.values(), ...this.#covered].flat()) this.words.add(token);
  }
}

/**
 * Returns the group in which a consent is counted. `interrupt` and `reboot` count as one kind: on the only control plane, both risk a few
 * minutes of downtime.
 */
function consentGroup(token: string): string {
  return token.replace(/^interrupt:/, 'reboot:');
}

function hasAction(token: string): boolean {
  return CONSENT_ACTIONS.some((action) => token.startsWith(`${action}:`));
}

function namesSomething(token: string, { cluster, machines, addons, gates, factories }: Subjects): boolean {
  if (
    [SKIP_GATES, SKIP_WINDOW, SYNC_MANIFESTS, ERASE_KEPT, offlineMoveToken(cluster), emptyEtcdToken(cluster)].includes(
      token,
    )
  )
    return true;

  const [action = '', subject = ''] = token.split(/:(.*)/s);
  const [head = '', name = '', ...more] = subject.split('/');
  if (head === 'addon' && ['adopt', 'downgrade'].includes(action) && addons.includes(name)) return true;
  if (action === 'downgrade' && head === 'commit') return /^[\da-f]{12}$/.test(name);
  if (action === 'erase' && head === 'pvc' && more.length === 1) return true;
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
