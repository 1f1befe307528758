/** The rules of `ichor doctor`. */
import { COMPONENTS } from '../../src/health/rule.ts';
import { RULES } from '../../src/health/rules/all.ts';
import { code, page, table } from './markdown.ts';
import { CHEAP_SOURCES } from '../../src/health/sources.ts';
import { remedyText } from '../../src/health/remedy.ts';

export function doctorPage(): string {
  const rules = COMPONENTS.flatMap((part) => RULES.filter((rule) => rule.component === part));
  return page(
    'What the doctor knows',
    `In the order in which [\`ichor doctor\`](../guide/doctor.md) names causes. Rules marked "all" run in [every view](behaviour/health.md), and those marked "vitals" in [all but a run](behaviour/health.md#silent-failures). The doctor finds those marked "text" only when you give it the message.
\`ichor doctor RULE\` prints one entry. A message is checked against the program that prints it, or its source, unless it is marked "assumed".`,
    table(
      ['Rule', 'Runs in', 'Fault', 'Fix', 'Messages'],
      rules.map(({ id, reads, title, why, remedy, texts = {} }) => [
        code(id),
        reads === undefined
          ? 'text'
          : reads.every((source) => CHEAP_SOURCES.some((one) => one === source))
            ? 'all'
            : reads.includes('vitals')
              ? 'vitals'
              : 'doctor',
        `${title}. ${why}`,
        remedyText(remedy),
        Object.entries(texts)
          .flatMap(([source, all]) => all.map((text) => `${code(text)}${source === 'assumed' ? ' (assumed)' : ''}`))
          .join('\n'),
      ]),
    ),
  );
}
