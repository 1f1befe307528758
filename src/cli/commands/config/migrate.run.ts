import { resolve } from 'node:path';
import { createTwoFilesPatch } from 'diff';
import { IchorError } from '../../../base/errors.ts';
import { releaseWithTables } from '../../../catalog/versions.ts';
import { migrateConfig, type Migration } from '../../../talos/migrate/migrate.ts';
import { createFile, replaceFile } from '../../../base/written-file.ts';
import type { IchorContext } from '../../context.ts';
import { Exit } from '../../failure.ts';
import { readInput } from '../../input.ts';
import { print, printJson, say } from '../../output.ts';
import { migrateOperations, operationsIn } from './migrate-operations.ts';
import { migratedTexts, type MigratedText, type MigratedTexts } from './migrated-texts.ts';
import type { MigrateFlags } from './route.ts';

export async function runMigrate(this: IchorContext, flags: MigrateFlags, file: string): Promise<void> {
  const before = await readInput(this, file);
  const migration = migrate(before, flags, file);
  if (flags.write && file === '-') {
    throw new IchorError('invalid-input', 'standard input cannot be written to', {
      hint: 'Specify a file, or omit --write.',
    });
  }

  const isChanged = migration.text !== before;
  const whole = { file, before, text: migration.text };
  const texts: MigratedTexts = isChanged ? migratedTexts(whole, flags.controlPlanes) : { own: whole, notices: [] };
  const { own, controlPlanes } = texts;
  const notices = [...migration.notices, ...texts.notices];

  if (flags.output === 'json')
    printJson(this, {
      file,
      changes: migration.changes,
      notices,
      text: own.text,
      ...(controlPlanes === undefined ? {} : { controlPlanes: { file: controlPlanes.file, text: controlPlanes.text } }),
    });

  for (const { path, line, message } of notices)
    say(this, `${file}:${line}: notice: ${path === '' ? '' : `${path} `}${message}`);
  if (isChanged && flags.write) {
    await write(this, texts);
    say(this, `${file}: ${migration.changes.length} changes written.`);
    return;
  }

  if (flags.output === 'text')
    print(this, isChanged ? renderMigrationDiff(texts, flags) : `${file}: nothing to change.`);
  if (isChanged) throw new Exit(2);
}

function migrate(text: string, { from, to, links }: MigrateFlags, file: string): Migration {
  const operations = releaseWithTables(from).minor === releaseWithTables(to).minor ? undefined : operationsIn(text);
  return operations === undefined
    ? migrateConfig(text, { from, to, links })
    : migrateOperations({ file, text, operations }, { from, to, links });
}

function renderMigrationDiff({ own, controlPlanes }: MigratedTexts, { from, to }: MigrateFlags): string {
  const difference = ({ file, before, text }: MigratedText): string =>
    createTwoFilesPatch(file, file, before, text, from, to);
  return [own, ...(controlPlanes === undefined ? [] : [controlPlanes])].map(difference).join('');
}

/** Writes the new control plane file first, so that a failure cannot lose the documents that were moved into it. */
async function write(context: IchorContext, { own, controlPlanes }: MigratedTexts): Promise<void> {
  if (
    controlPlanes !== undefined &&
    !(await createFile(resolve(context.cwd, controlPlanes.file), controlPlanes.text))
  ) {
    throw new IchorError(
      'invalid-input',
      `${controlPlanes.file} already exists, so the control plane settings cannot be written to it`,
      {
        hint: 'Nothing was changed. Rename that file, or add --control-planes if the whole patch is for control planes.',
      },
    );
  }
  await replaceFile(resolve(context.cwd, own.file), own.text);
}
