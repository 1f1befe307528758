/** The rules of `ichor doctor`. */
import { PARTS } from '../../src/health/rule.ts';
import { RULES } from '../../src/health/rules/all.ts';
import { code, page, table } from './markdown.ts';

export function doctorPage(): string {
  const rules = PARTS.flatMap((part) => RULES.filter((rule) => rule.part === part));
  return page(
    'What the doctor knows',
    `In the order in which [\`ichor doctor\`](../guide/doctor.md) names causes. It finds those marked "text" only when you give it the message.
\`ichor doctor RULE\` prints one entry.`,
    table(
      ['Rule', 'Fault', 'Fix', 'Messages'],
      rules.map(({ id, find, title, why, remedy, texts = {} }) => [
        `${code(id)}${find === undefined ? ' (text)' : ''}`,
        `${title}. ${why}`,
        remedy,
        Object.values(texts).flat().map(code).join('\n'),
      ]),
    ),
  );
}
