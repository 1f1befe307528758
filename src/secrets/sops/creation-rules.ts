/**
 * Finds the recipients and encryption rule for a new file. Like `sops` (config/config.go), it uses the first rule whose path_regex matches in
 * the nearest `.sops.yaml`. The search starts at the file, so the result does not depend on the working directory.
 */
import { isRecord, listField } from '../../base/record.ts';
import { dirname, join, relative, resolve } from 'node:path';
import { IchorError, messageOf } from '../../base/errors.ts';
import type { Finding } from '../../spec/finding.ts';
import { positionOf, readYaml } from '../yaml-source.ts';
import { keysOfRule, type SopsEncryption } from './key-rule.ts';
import { goRegExp, ruleOf } from './rules.ts';
import { isAgeName, keyNames, type FileKeys } from './key-names.ts';

export interface CreationRule extends SopsEncryption {
  /** The `.sops.yaml` that has the rule. */
  readonly from: string;
}

const MAX_DEPTH = 100;

type ReadFile = (path: string) => Promise<string | undefined>;

interface RulesFile {
  readonly config: string;
  readonly text: string;
}

/** Returns undefined if no `.sops.yaml` with rules exists above the file. Like `sops`, throws if none of the rules matches. */
export async function findCreationRule(path: string, readFile: ReadFile): Promise<CreationRule | undefined> {
  const file = await findRulesFile(path, readFile);
  const found = file && matchingRule(file, resolve(path));
  if (file === undefined || found === undefined) return undefined;

  const { rule, name, where } = found;
  const names = keyNames(rule);
  if (names.length === 0)
    throw new IchorError('invalid-input', `${name} has no key`, { where, hint: 'Add `age: age1…`.' });

  const isAllAge = names.every(isAgeName) && listField(rule, 'key_groups').length <= 1;
  return {
    recipients: names.filter(isAgeName),
    allKeys: !isAllAge ? keysOfRule(rule) : undefined,
    rule: ruleOf(rule, name),
    macOnlyEncrypted: rule['mac_only_encrypted'] === true,
    from: file.config,
  };
}

/** The names of the same rule's keys. */
export async function findRuleKeys(
  path: string,
  readFile: ReadFile,
): Promise<(FileKeys & Pick<CreationRule, 'from'>) | undefined> {
  const file = await findRulesFile(path, readFile);
  const rule = file && matchingRule(file, resolve(path))?.rule;
  return (
    file && rule && { keys: keyNames(rule), needsSops: listField(rule, 'key_groups').length > 1, from: file.config }
  );
}

/** The nearest `.sops.yaml` above a file. */
export async function findRulesFile(path: string, readFile: ReadFile): Promise<RulesFile | undefined> {
  let folder = dirname(resolve(path));
  for (let depth = 0; depth < MAX_DEPTH; depth += 1) {
    const config = join(folder, '.sops.yaml');
    const text = await readFile(config);
    if (text !== undefined) return { config, text };
    if (dirname(folder) === folder) return undefined;
    folder = dirname(folder);
  }

  return undefined;
}

/** Undefined if the text has no `creation_rules`. */
function matchingRule({ config, text }: RulesFile, path: string) {
  const source = readYaml(text, config);
  const value: unknown = source.document.toJS();
  const rules: unknown = isRecord(value) ? value['creation_rules'] : undefined;
  if (!Array.isArray(rules)) return undefined;

  const local = relative(dirname(config), path);
  for (const [index, rule] of rules.entries()) {
    if (!isRecord(rule)) continue;
    const pattern = rule['path_regex'];
    if (typeof pattern === 'string' && pattern !== '' && !goRegExp(pattern).test(local)) continue;
    return { rule, name: `${config}: the rule for ${local}`, where: positionOf(source, ['creation_rules', index]) };
  }

  throw new IchorError('invalid-input', `${config} has no creation rule that matches ${local}`, {
    hint: 'Add a rule whose path_regex matches the file. sops needs such a rule too.',
  });
}

/** Mistakes in the rules themselves, independent of any file. */
export function checkCreationRules(text: string, config: string): readonly Finding[] {
  const source = readYaml(text, config);
  const value: unknown = source.document.toJS();
  const rules: unknown = isRecord(value) ? value['creation_rules'] : undefined;
  const where = { file: config, line: 1, column: 1 };
  if (!Array.isArray(rules) || rules.length === 0)
    return [{ severity: 'error', rule: 'sops-rules', message: `${config} has no creation_rules`, where }];

  return rules.flatMap((rule: unknown, index): readonly Finding[] => {
    const place = positionOf(source, ['creation_rules', index]);
    const finding = (severity: Finding['severity'], message: string, hint?: string): Finding => ({
      severity,
      rule: 'sops-rules',
      message: `rule ${index + 1}: ${message}`,
      where: place,
      hint,
    });
    if (!isRecord(rule)) return [finding('error', 'it is not a YAML map')];

    try {
      const pattern = rule['path_regex'];
      if (typeof pattern === 'string') goRegExp(pattern);
      ruleOf(rule, config);
      const recipients = keyNames(rule);
      if (recipients.some((recipient) => recipient.startsWith('AGE-SECRET-KEY-')))
        return [
          finding('error', 'it contains a private key', 'Generate a new key, and list only its public key (age1…).'),
        ];

      return recipients.length > 0 ? [] : [finding('warning', 'it has no key, so no file can be encrypted for it')];
    } catch (reason) {
      return [finding('error', messageOf(reason))];
    }
  });
}
