/** Compares the keys that open a file with those of its rule in `.sops.yaml`. Either of the two may be outdated. It decrypts nothing. */
import { relative, resolve } from 'node:path';
import { groupBy } from '../base/node-names.ts';
import { shellWord } from '../base/shell-word.ts';
import type { Finding } from '../spec/finding.ts';
import { canEncryptFor } from './age.ts';
import { readOptionalFile } from './private-file.ts';
import { findRuleKeys } from './sops/creation-rules.ts';
import { isAgeName, type FileKeys } from './sops/key-names.ts';
import { sopsRekeyCommand } from './sops/rekey.ts';

export interface KeyedFile extends FileKeys {
  readonly file: string;
  /** It is encrypted as a whole by age, without SOPS. */
  readonly isAgeFile?: boolean;
}

interface Difference {
  readonly file: string;
  readonly config: string;
  /** Keys that only the file has. */
  readonly unlisted: readonly string[];
  /** Keys that only the rule has. */
  readonly omitted: readonly string[];
  readonly cure: keyof typeof CURES;
}

const CURES = {
  recipients: (file: string) => `run \`ichor secrets recipients ${shellWord(file)}\``,
  rotate: (file: string) => `run \`ichor secrets rotate ${shellWord(file)}\``,
  sops: (file: string) => `run \`${sopsRekeyCommand(file)}\``,
  convert: (file: string) => `decrypt the file, and run \`sops encrypt --in-place ${shellWord(file)}\``,
};

/** Files that differ in the same way share a finding. A file without a rule has none. */
export async function recipientFindings(cwd: string, files: readonly KeyedFile[]): Promise<readonly Finding[]> {
  const differences = (await Promise.all(files.map((file) => differenceOf(cwd, file)))).flat();
  const groups = groupBy(differences, (one) => JSON.stringify({ ...one, file: '' }));

  return [...groups.values()].flatMap(([first, ...rest]) =>
    first === undefined
      ? []
      : findingOf(
          first,
          rest.map(({ file }) => file),
        ),
  );
}

async function differenceOf(
  cwd: string,
  { file, keys, needsSops, isAgeFile }: KeyedFile,
): Promise<readonly Difference[]> {
  // `secrets check` reports malformed rules.
  const rule = await findRuleKeys(resolve(cwd, file), readOptionalFile).catch(() => undefined);
  if (rule === undefined || rule.keys.length === 0) return [];

  const unlisted = keys.filter((key) => !rule.keys.includes(key)).toSorted();
  // A private key that was listed by mistake must not be printed.
  const omitted = rule.keys.filter((key) => !keys.includes(key) && !/AGE-(?:SECRET|PLUGIN)-/.test(key));
  if (unlisted.length + omitted.length === 0) return [];

  const isOurs = !needsSops && !rule.needsSops && keys.every(isAgeName) && (await canEncryptFor(rule.keys));
  const [ours, theirs] = isAgeFile ? (['rotate', 'convert'] as const) : (['recipients', 'sops'] as const);
  return [{ file, config: relative(cwd, rule.from), unlisted, omitted, cure: isOurs ? ours : theirs }];
}

function findingOf({ file, config, unlisted, omitted, cure }: Difference, others: readonly string[]): Finding {
  const [them, their] = others.length === 0 ? ['it', 'its'] : ['them', 'their'];
  const parts = [
    ...(unlisted.length > 0 ? [`${unlisted.join(', ')} can decrypt ${them} without being listed`] : []),
    ...(omitted.length > 0 ? [`the listed ${omitted.join(', ')} cannot decrypt ${them}`] : []),
  ];
  const action = others.length === 0 ? CURES[cure](file) : `${CURES[cure]('FILE')} for each`;

  return {
    rule: 'recipients-differ',
    // A PGP or KMS key beside age keys is often the one for recovery.
    severity: unlisted.length > 0 || !omitted.every(isAgeName) ? 'warning' : 'notice',
    message: `the recipients of ${[file, ...others].join(', ')} differ from ${their} rule in ${config}: ${parts.join(', and ')}`,
    hint: `If the rule is right, ${action}. If the rule is outdated, correct its keys in ${config}.`,
  };
}
