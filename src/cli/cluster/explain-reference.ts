/** Answers `ichor explain` for cluster file keys, finding rules, doctor rules and consents. */
import { once } from '../../base/once.ts';
import { nearestSeveral } from '../../catalog/nearest.ts';
import { RULES as DOCTOR_RULES } from '../../health/rules/all.ts';
import { CONSENTS } from '../../reference/consents.ts';
import { CHANGES } from '../../reference/keys/key-entry.ts';
import { RULES, whyNotAcceptable } from '../../reference/rules/rules.ts';
import { exampleLines, keyFacts, layersOf, optionFacts, type KeyFacts } from '../../spec/schema/key-facts.ts';
import type { Answer } from './answer.ts';
import { consequenceText } from '../../reference/rules/rule-entry.ts';
import { remedyText } from '../../health/remedy.ts';

const allKeys = once(() => [...keyFacts(), ...optionFacts()]);

export const REFERENCE_LISTS = ['keys', 'rules', 'consents'];

/** The name and summary of each entry in a list. Undefined if `term` names no list. */
export function referenceList(term: string): readonly (readonly [string, string])[] | undefined {
  if (term === 'keys') return allKeys().map(({ name, description }) => [name, firstSentence(description)]);
  if (term === 'rules') return [...RULES].map(([name, { meaning }]) => [name, firstSentence(meaning)]);
  return term === 'consents' ? Object.entries(CONSENTS) : undefined;
}

/**
 * Looks up a full key path, which may contain real names and indexes (`nodes.cp-1.links[0].mtu`), or a rule, which may be in brackets
 * (`[no-identity]`).
 */
export function referenceAnswers(term: string): readonly Answer[] {
  const keys = allKeys();
  const parts = splitKeyPath(term);
  const rule = term.replace(/^\[(.*)\]$/, '$1');
  const fitting = keys.filter(({ paths }) => paths.some((path) => isPath(path, parts)));

  // Prefer an exact key to a `NAME` wildcard: `features.tailscale.nodes` falls back to `features.NAME.nodes` only if the feature has no such
  // key.
  const exact = fitting.filter(({ name }) => !name.includes('NAME'));
  return [
    ...(exact.length > 0 ? exact : fitting.slice(-1)).map((key) => keyAnswer(key, keys)),
    ...ruleAnswers(rule),
    ...doctorAnswers(rule),
    ...(term.includes(':') ? consentAnswers(term) : []),
  ];
}

/** Matches keys by path suffix, such as `vip` or `links.mtu`, and consents by action. */
export function partialAnswers(term: string): readonly Answer[] {
  const keys = allKeys();
  const parts = splitKeyPath(term);
  const tail = (path: string): string => path.split('.').slice(-parts.length).join('.');
  const fitting = keys.filter(({ name }) => !tail(name).startsWith('NAME') && isPath(tail(name), parts));
  const lines = fitting.map(({ name, description }) => `${name}: ${firstSentence(description)}`);
  const found =
    fitting.length > 2 ? [{ kind: 'keys', title: term, lines }] : fitting.map((key) => keyAnswer(key, keys));

  return [...found, ...consentAnswers(term)];
}

export function similarReferenceTerms(term: string): readonly string[] {
  const names = allKeys().map(({ name }) => name);
  const last = names.map((name) => name.replace(/^.*\./, ''));
  return nearestSeveral(term, new Set([...names, ...last, ...RULES.keys()]), 2);
}

function isPath(path: string, written: readonly string[]): boolean {
  const parts = path.replaceAll('[]', '').split('.');
  return (
    parts.length === written.length &&
    parts.every((part, index) => part === 'NAME' || part.toLowerCase() === written[index]?.toLowerCase())
  );
}

function splitKeyPath(term: string): readonly string[] {
  return term
    .replaceAll(/\[\d*\]|[+:]$/g, '')
    .split('.')
    .filter((part) => !/^\d+$/.test(part));
}

function keyAnswer(key: KeyFacts, all: readonly KeyFacts[]): Answer {
  const { name, description, type, byDefault, change, changeNote } = key;
  const below = all.flatMap(({ paths }) =>
    paths.flatMap((path) =>
      path.startsWith(name) ? (/^(?:\[\]|\.NAME)?\.(\w+)$/.exec(path.slice(name.length))?.[1] ?? []) : [],
    ),
  );
  const layers = layersOf(key);
  const lines = [
    description,
    `Type: ${type}${type === 'secret reference' ? ` (${REFERENCE_FORMS})` : ''}`,
    byDefault.startsWith('required') ? `R${byDefault.slice(1)}` : `Default: ${byDefault}`,
    ...(layers === undefined ? [] : [`Valid at: ${layers}`]),
    ...(below.length === 0 ? [] : [`Keys: ${below.join(', ')}`]),
    `When it changes: ${[CHANGES[change], changeNote ?? []].flat().join(' ')}`,
    'Example:',
    ...exampleLines(key).map((line) => `  ${line}`),
  ];

  return { kind: 'key', title: name, lines };
}

const REFERENCE_FORMS = '{env: NAME}, {file: PATH}, {sops: "FILE#KEY"} or {exec: [PROGRAM, …]}';

function ruleAnswers(name: string): readonly Answer[] {
  const rule = RULES.get(name);
  if (rule === undefined) return [];

  const why = whyNotAcceptable(rule);
  const accepting =
    why === undefined
      ? [
          `To accept it${rule.severity === 'any' || rule.severity.includes('error') ? ' (unless it is reported as an error)' : ''}, add to the cluster file:`,
          '  accept:',
          `    - { rule: ${name}, reason: "…" }`,
        ]
      : [`It cannot be accepted: ${why}.`];
  const severity = rule.severity === 'any' ? 'error, warning or notice' : rule.severity;
  const consequence = rule.consequence === undefined ? [] : [`Consequence: ${consequenceText(rule.consequence)}`];
  const lines = [rule.meaning, `Severity: ${severity}`, ...consequence, `What to do: ${rule.remedy}`, ...accepting];

  return [{ kind: 'rule', title: name, lines }];
}

function doctorAnswers(name: string): readonly Answer[] {
  return DOCTOR_RULES.filter(({ id }) => id === name).map(({ title, why, remedy }) => ({
    kind: 'diagnosis',
    title: name,
    lines: [`${title}.`, why, `What to do: ${remedyText(remedy)}`],
  }));
}

function consentAnswers(term: string): readonly Answer[] {
  const [action] = term.split(':');
  const forms = Object.entries(CONSENTS).filter(([word]) => word.startsWith(`${action}:`));
  const lines = forms.map(([word, allows]) => `--confirm ${word}: ${allows}`);
  return forms.length === 0 ? [] : [{ kind: 'consent', title: action ?? term, lines }];
}

function firstSentence(text: string): string {
  return text.replace(/(?<=\.) [A-Z`].*$/, '');
}
