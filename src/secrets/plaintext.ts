/** Pre-commit check for plaintext secrets. Findings give the position and the kind of secret, never the value. */
import { basename } from 'node:path';
import { isMap } from 'yaml';
import type { SourcePosition } from '../base/errors.ts';
import { shellWord } from '../base/shell-word.ts';
import { readYamlDocuments } from '../base/yaml-text.ts';
import type { Finding } from '../spec/finding.ts';
import { handEditHint, isSopsText } from './sops/file.ts';
import { readableVariables } from './flat-sops.ts';
import { isFlatSopsText, isNamedForOtherFormat, sopsEncryptCommand } from './sops/formats.ts';
import { ruleMatcher, ruleOf } from './sops/rules.ts';
import { writtenObjects } from './written-values.ts';
import { readableSecrets } from './readable.ts';
import { readableComments } from './readable-comments.ts';
import { byRule, type RuleId } from '../reference/rules/rules.ts';

export interface TrackedFile {
  readonly path: string;
  readonly text: string;
}

export function checkPlaintextSecrets(files: Iterable<TrackedFile>): readonly Finding[] {
  return [...files].flatMap((file) => [...checkFile(file), ...commentFindings(file)]);
}

/** A comment does not stop a command that writes the file, since only its author can say what it is. */
export function commentFindings({ path, text }: TrackedFile): readonly Finding[] {
  if (!/\.ya?ml$/.test(path) || !text.includes('#') || !isSopsText(text)) return [];
  return readableComments(text)
    .filter(({ hasCredential }) => hasCredential)
    .map(({ offset, line }) => ({
      ...byRule('plaintext-secret'),
      message: `${path} holds a password or token in the clear, in the comment on line ${line}`,
      hint: 'Delete the comment. The file can still be decrypted afterwards. If it was ever pushed, replace the secret.',
      where: positionAt(path, text, offset),
    }));
}

/** Ichor 0.7.0 encrypted JSON and dotenv files in this form. */
const WHOLE_AGE_FILE = /^\s*-----BEGIN AGE ENCRYPTED FILE-----[\s\w+/=]+-----END AGE ENCRYPTED FILE-----\s*$/;

function checkFile({ path, text }: TrackedFile): Finding[] {
  // The pattern excludes `.sops.yaml` itself, which holds only encryption rules and is not secret.
  const isEncryptedByName = /.\.sops\.(?:ya?ml|json|env)$/.test(basename(path));
  const isDotenvOfSops = isEncryptedByName && path.endsWith('.env') && isFlatSopsText(text);
  const hits = [...readableSecrets(text, { file: path }), ...(isDotenvOfSops ? readableVariables(text) : [])];

  if (isEncryptedByName && !isSopsText(text) && !isDotenvOfSops && !WHOLE_AGE_FILE.test(text)) {
    hits.push({ offset: 0, rule: 'not-encrypted', what: 'content that its file name marks as encrypted, but that is' });
  }

  const whole = describe(text);
  return hits
    .toSorted((a, b) => a.offset - b.offset)
    .map(({ offset, rule, what, key }) => ({
      severity: 'error',
      rule,
      message: `${path} holds ${what} in the clear${whole === undefined ? '' : `: it is ${whole}`}`,
      hint:
        key !== undefined || whole === 'a secrets bundle'
          ? encryptHint(path, text, offset)
          : hintFor(path, whole, rule),
      where: positionAt(path, text, offset),
    }));
}

function describe(text: string): string | undefined {
  if (/^trustdinfo:/m.test(text) && /^certs:/m.test(text)) return 'a secrets bundle';
  if (/^contexts:/m.test(text) && /^\s+crt:/m.test(text)) return 'a talosconfig';
  if (/client-key-data:/.test(text)) return 'a kubeconfig';
  if (/^machine:/m.test(text) && /^cluster:/m.test(text)) return 'a machine config';
  return undefined;
}

/** Ichor writes SOPS files of one YAML document. */
function encryptHint(path: string, text: string, offset: number): string {
  if (isFlatSopsText(text))
    return 'Undo any edit by hand, and decrypt the file with sops. Then encrypt it again, without encrypted_regex or a similar option.';
  if (path.endsWith('.env')) return `Encrypt the file: ${sopsEncryptCommand(path)}`;
  if (!/\.(?:ya?ml|json)$/.test(path))
    return `Run git rm --cached ${shellWord(path)} if the file is a stray copy. Otherwise encrypt it: ichor secrets encrypt ${shellWord(path)}`;
  if (isWrittenByHand(text, offset)) return handEditHint(path);
  if (path.endsWith('.json') || /^---/m.test(text.slice(text.search(/^\w/m))))
    return 'Move the secret into a YAML file of its own, and encrypt that with `ichor secrets encrypt FILE`.';

  return `Encrypt the file: ichor secrets encrypt ${shellWord(path)}`;
}

/** True if the file's own rule encrypts the readable value at `offset`. Such a file cannot be opened, so it cannot be repaired. */
function isWrittenByHand(text: string, offset: number): boolean {
  if (!isSopsText(text)) return false;

  const block = readYamlDocuments(text)
    .findLast(({ range }) => range[0] <= offset)
    ?.get('sops');
  const value = writtenObjects(text)
    .flatMap(({ values }) => values)
    .findLast(({ start }) => start <= offset);
  if (!isMap(block) || value === undefined) return false;

  try {
    return ruleMatcher(ruleOf(block.toJSON(), 'the file'))?.(value.path) === true;
  } catch {
    // `ichor secrets encrypt` explains a malformed rule.
    return false;
  }
}

function hintFor(path: string, whole: string | undefined, rule: RuleId): string {
  if (rule === 'not-encrypted' && whole === undefined && isNamedForOtherFormat(path))
    return `Encrypt the file: ${sopsEncryptCommand(path)}`;
  if (whole !== undefined)
    return `The file can be regenerated from the secrets bundle. Run git rm --cached ${shellWord(path)}, and add the file to .gitignore.`;
  return 'Move the secret into an encrypted file, and use a reference instead. If the secret was ever pushed, rotate it.';
}

function positionAt(file: string, text: string, offset: number): SourcePosition {
  const before = text.slice(0, offset);
  const line = before.split('\n').length;
  return { file, line, column: offset - before.lastIndexOf('\n') };
}
