/** `json-output.md`: the fields that each command prints with `--output json`, from the schemas that tests hold the output against. */
import * as z from 'zod';
import { OPERATION_COMMANDS } from '../../src/cli/commands.ts';
import { errorOutput, OUTPUTS, SHAPES } from '../../src/cli/output-schemas.ts';
import { outputSummary } from '../../src/reference/outputs.ts';
import { code, page, table } from './markdown.ts';

const NAMES = new Map<unknown, string>(Object.entries(SHAPES).map(([name, schema]) => [schema, name]));

export function jsonPage(): string {
  const { Event, ...parts } = SHAPES;
  // Commands with the same output share a row.
  const rows = new Map<string, string[]>();

  for (const [name, schema] of Object.entries(OUTPUTS)) {
    const cells = JSON.stringify([outputSummary(name, OPERATION_COMMANDS) ?? '', formsOf(schema)]);
    rows.set(cells, [...(rows.get(cells) ?? []), name]);
  }

  return page(
    'JSON output',
    `With \`--output json\`, a command prints data on standard output and messages on standard error. Every value has \`"v": 1\`.
The fields on this page [keep working](../../CHANGELOG.md#what-keeps-working). Any other field may change or go, and any version can add some. \`schema/output.schema.json\` has the same as a JSON Schema, with one definition per command.
\`?\` marks a field that can be absent. Times are milliseconds since the epoch.`,
    '## Commands',
    table(
      ['Command', 'Prints', 'Fields'],
      [...rows].map(([cells, names]) => [names.map(code).join(', '), ...JSON.parse(cells)]),
    ),
    '## Errors',
    `When a command fails, its last output is ${code(shapeOf(errorOutput))}. [Exit codes](exit-codes.md) lists the values of \`code\`.`,
    '## Shared parts',
    table(
      ['Part', 'Fields'],
      Object.entries(parts).map(([name, schema]) => [name, code(shapeOf(schema, true))]),
    ),
    '## Events',
    'A run prints one `Event` per line.',
    formsOf(Event, true).replaceAll(/^/gm, '- '),
  );
}

/** One line for each form. What all of many forms have is said once. */
function formsOf(schema: z.core.$ZodType, expands = false): string {
  if (!(schema instanceof z.ZodUnion) || (NAMES.has(schema) && !expands)) return code(shapeOf(schema));

  const forms = schema.options.map((option) => (option instanceof z.ZodObject ? fieldsOf(option) : undefined));
  const shared = (forms[0] ?? []).filter((field) => forms.length > 2 && forms.every((form) => form?.includes(field)));
  const own = schema.options.map((option, index) => {
    const fields = forms[index]?.filter((field) => !shared.includes(field));
    return code(fields === undefined ? shapeOf(option) : `{ ${fields.join(', ')} }`);
  });

  return [...(shared.length === 0 ? [] : [`Each has ${code(shared.join(', '))}.`]), ...own].join('\n');
}

function shapeOf(schema: z.core.$ZodType, expands = false): string {
  const name = NAMES.get(schema);
  if (name !== undefined && !expands) return name;
  if (schema instanceof z.ZodOptional) return shapeOf(schema.unwrap());
  if (schema instanceof z.ZodObject)
    return fieldsOf(schema).length === 0 ? 'object' : `{ ${fieldsOf(schema).join(', ')} }`;
  if (schema instanceof z.ZodArray) return `${shapeOf(schema.element)}[]`;
  if (schema instanceof z.ZodRecord) return `{ [name]: ${shapeOf(schema.valueType)} }`;
  if (schema instanceof z.ZodUnion) return schema.options.map((option) => shapeOf(option)).join(' | ');
  if (schema instanceof z.ZodLiteral) return [...schema.values].map((value) => JSON.stringify(value)).join(' | ');
  if (schema instanceof z.ZodEnum && schema.options.length <= 6)
    return schema.options.map((value) => `"${value}"`).join(' | ');
  if (schema instanceof z.ZodNumber) return 'number';
  if (schema instanceof z.ZodBoolean) return 'boolean';

  return schema instanceof z.ZodUnknown ? 'any' : 'string';
}

function fieldsOf({ shape }: z.ZodObject): readonly string[] {
  return Object.entries<z.core.$ZodType>(shape).map(
    ([key, value]) => `${key}${value instanceof z.ZodOptional ? '?' : ''}: ${shapeOf(value)}`,
  );
}
