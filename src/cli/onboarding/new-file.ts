/** Writes a new cluster file, and the JSON Schema file that its first line refers to. */
import { dirname, resolve } from 'node:path';
import { IchorError } from '../../base/errors.ts';
import { createFile, replaceFile } from '../../base/written-file.ts';
import { loadConfigured } from '../../render/configured.ts';
import { clusterJsonSchema } from '../../spec/json-schema.ts';
import { SCHEMA_FILE } from '../../spec/schema-url.ts';
import type { IchorContext } from '../context.ts';
import { say } from '../output.ts';
import { recogniseFile } from '../../app/project/other-files.ts';
import { once } from '../../base/once.ts';

export async function writeNewFile(context: IchorContext, file: string, text: string): Promise<void> {
  if (!(await createFile(resolve(context.cwd, file), text))) throw fileExists(context.cwd, file);
  await createSchema(context, file);
}

/** Writes the JSON Schema file, unless it already exists. */
export async function createSchema(context: IchorContext, file: string): Promise<void> {
  await createFile(schemaPath(context, file), schemaText());
}

export function fileExists(cwd: string, file: string): IchorError {
  const found = recogniseFile(cwd, file);
  if (found !== undefined && found.kind !== 'cluster')
    return new IchorError('refused', `${file} already exists, and is ${found.what}`, { hint: found.hint });
  return new IchorError('refused', `${file} already exists`, {
    hint: 'Choose another file, or --print the template. `ichor init --repo URL` gives this cluster a repository for Flux.',
  });
}

export async function replaceSchema(context: IchorContext, file: string): Promise<string> {
  const path = schemaPath(context, file);
  await replaceFile(path, schemaText());
  return path;
}

function schemaPath({ cwd }: IchorContext, file: string): string {
  return resolve(cwd, dirname(file), SCHEMA_FILE);
}

const schema = once(clusterJsonSchema);

/** The JSON Schema on a single line, to keep diffs short. */
function schemaText(): string {
  return `${JSON.stringify(schema())}\n`;
}

/**
 * Validates the generated cluster file, to catch bad values from flags and prompts. Placeholders get no warning, since the file already marks
 * them.
 */
export async function refuseWrongValues(context: IchorContext, file: string, text: string): Promise<void> {
  const { findings } = await loadConfigured({ path: file, readFile: (path) => (path === file ? text : undefined) });
  const errors = findings.filter(({ severity }) => severity === 'error');
  const [first] = errors;
  if (first !== undefined)
    throw new IchorError('invalid-input', errors.map(({ message }) => message).join('; '), {
      hint: `${first.hint ?? 'Correct that value.'} Nothing was written.`,
    });

  for (const { severity, rule, message } of findings)
    if (severity === 'warning' && rule !== 'placeholder-left') say(context, `warning: ${message}`);
}
