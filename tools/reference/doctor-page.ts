/** The rules of `ichor doctor`. */
import { remedyText } from '../../src/health/remedy.ts';
import { COMPONENTS } from '../../src/health/rule.ts';
import { RULES } from '../../src/health/rules/all.ts';
import { CHEAP_SOURCES } from '../../src/health/sources.ts';
import { code, list, page } from './markdown.ts';

type Rule = (typeof RULES)[number];

export function doctorPage(): string {
  const sections = COMPONENTS.flatMap((component) => {
    const rules = RULES.filter((rule) => rule.component === component);
    return rules.length === 0 ? [] : [`## ${component}`, list(rules.map(entryOf))];
  });

  return page(
    'What the doctor knows',
    `The rules are grouped by component, in the order in which [\`ichor doctor\`](../guide/doctor.md) lists causes. An unmarked rule runs in [every view](behaviour/health.md). Rules marked "vitals" run [everywhere except in a run](behaviour/health.md#silent-failures), and those marked "doctor" only in the doctor. Rules marked "text" apply only when you give the doctor the message.
\`ichor doctor RULE\` prints one entry. A message is checked against the program that prints it, or its source, unless it is marked "assumed".`,
    sections,
  );
}

function entryOf(rule: Rule): string {
  const { id, title, why, remedy, texts = {} } = rule;
  const messages = Object.entries(texts).flatMap(([source, all]) =>
    all.map((text) => `${code(text)}${source === 'assumed' ? ' (assumed)' : ''}`),
  );
  const entry = `${code(id)}${markOf(rule)}: ${title}. ${why} Fix: ${remedyText(remedy)}`;

  return messages.length === 0 ? entry : `${entry} Messages: ${messages.join(', ')}`;
}

/** Where the rule runs, unless that is every view. */
function markOf({ reads }: Rule): string {
  if (reads === undefined) return ' (text)';
  if (reads.every((source) => CHEAP_SOURCES.some((cheap) => cheap === source))) return '';
  return reads.includes('vitals') ? ' (vitals)' : ' (doctor)';
}
