/**
 * Converts JSON patches (RFC 6902) to strategic merges. Talos accepts JSON patches only for single-document configs, and generates
 * multi-document configs since 1.12.
 */
import { stringify } from 'yaml';
import { IchorError } from '../../../base/errors.ts';
import { plainDocuments } from '../../../spec/import/plain-yaml.ts';
import { jsonPatchToMerge } from '../../../spec/import/talhelper/operations.ts';
import { migrateConfig, type MigrateOptions, type Migration } from '../../../talos/migrate/migrate.ts';

/** Returns undefined if the text is not a JSON patch. */
export function operationsIn(text: string): readonly unknown[] | undefined {
  const [operations] = plainDocuments(text);
  return Array.isArray(operations) ? operations : undefined;
}

export function migrateOperations(
  { file, text, operations }: { readonly file: string; readonly text: string; readonly operations: readonly unknown[] },
  options: MigrateOptions,
): Migration {
  const refusal = `a JSON patch, which Talos ${options.to} refuses for the configs that it generates`;
  const merge = jsonPatchToMerge(text);
  if (merge === undefined) {
    const stuck = operations.filter((operation) => jsonPatchToMerge(stringify([operation])) === undefined);
    const which = stuck.length === 0 ? 'its operations depend on each other' : stuck.map(describeOperation).join(', ');
    throw new IchorError(
      'invalid-input',
      `${file} is ${refusal}, and it cannot be safely converted to a merge: ${which}`,
      {
        hint: 'Nothing was changed. Rewrite the patch as a strategic merge, which has the same structure as the config.',
      },
    );
  }

  const migrated = migrateConfig(merge, options);
  // Report everything at line 1, since the merge's line numbers do not match the file's.
  const atTop = { path: '', line: 1 };

  return {
    text: migrated.text,
    changes: [{ ...atTop, documents: [] }, ...migrated.changes.map((change) => ({ ...change, line: 1 }))],
    notices: [
      { ...atTop, message: `was ${refusal}; it is a strategic merge now` },
      ...migrated.notices.map((notice) => ({ ...notice, line: 1 })),
    ],
  };
}

function describeOperation(operation: unknown): string {
  const { op, path } = Object(operation);
  return `${String(op)} ${String(path)}`;
}
