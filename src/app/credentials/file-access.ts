/** Tells the author of an encrypted file what is unexpected about the keys that open it. Every command that writes one ends here. */
import { relative, resolve } from 'node:path';
import { shellWord } from '../../base/shell-word.ts';
import { recipientOf } from '../../secrets/age.ts';
import { decryptFile, type FileChange } from '../../secrets/encrypted-file.ts';
import { readOptionalFile } from '../../secrets/private-file.ts';
import { recipientFindings, type KeyedFile } from '../../secrets/recipient-check.ts';
import { isAgeName, keysOfFile } from '../../secrets/sops/key-names.ts';
import { createSystemSources } from '../../secrets/system-sources.ts';
import type { Finding } from '../../spec/finding.ts';
import { sayWarning, type Host } from '../environment/host.ts';

/**
 * Call it once the file is written. An age file does not list its recipients, so it needs `given`. A file that its author cannot open is no
 * error, since it may be meant for a colleague or a hardware key.
 */
export async function reportAccess(host: Host, file: string, given?: readonly string[]): Promise<void> {
  const keyed = await reportRecipients(host, file, given);
  if (keyed === undefined) return;

  const { identities } = createSystemSources({ ...host, folder: host.cwd });
  const { keys, looked } = await identities();
  if ((await Promise.all(keys.map(recipientOf))).some((own) => keyed.keys.includes(own))) return;
  if (await decryptFile(resolve(host.cwd, file), identities).catch(() => undefined)) return;

  sayWarning(
    host,
    `no key on this computer opens ${file}; it is encrypted for ${keyed.keys.join(', ')}\n  hint: Make sure that somebody has one of these keys before you rely on the file. If they are lost, replace them in .sops.yaml, and write the file again (docs/guide/secrets.md). Looked in: ${looked.join('; ')}.`,
  );
}

/** Only compares the file with its rule, and returns its keys. */
export async function reportRecipients(
  host: Host,
  file: string,
  given?: readonly string[],
): Promise<KeyedFile | undefined> {
  const keyed = (await readFileKeys(host, file)) ?? (given && { file, keys: given, needsSops: false, isAgeFile: true });
  if (keyed !== undefined) sayFindings(host, await recipientFindings(host.cwd, [keyed]));
  return keyed;
}

/** For a file that gets a new value or loses a recipient. */
export function warnIfDataKeyStays(host: Host, file: string, { whyKeyStays }: FileChange): void {
  if (whyKeyStays !== undefined)
    sayWarning(
      host,
      `${file} keeps its data key, since a new one needs sops, and ${whyKeyStays}. A previous recipient who knows that key can read new values\n  hint: Run \`sops rotate --in-place ${shellWord(file)}\` before you commit the file.`,
    );
}

/** For a written file whose recipients come from `model`, or that replaces it. Without sops, only age keys carry over. */
export async function warnOfDroppedKeys(host: Host, file: string, model: KeyedFile | undefined): Promise<void> {
  const keys = (await readFileKeys(host, file))?.keys ?? [];
  const dropped = model?.keys.filter((key) => !isAgeName(key) && !keys.includes(key)) ?? [];

  if (dropped.length > 0)
    sayWarning(
      host,
      `${file} is not encrypted for ${dropped.join(', ')}, unlike ${model?.file}\n  hint: List all keys in .sops.yaml, and run \`sops updatekeys ${shellWord(file)}\`.`,
    );
}

/** Undefined unless it is a readable SOPS file. */
export async function readFileKeys({ cwd }: Pick<Host, 'cwd'>, file: string): Promise<KeyedFile | undefined> {
  const path = resolve(cwd, file);
  const keys = keysOfFile((await readOptionalFile(path).catch(() => undefined)) ?? '');
  return keys && { ...keys, file: relative(cwd, path) };
}

export function sayFindings(host: Host, findings: readonly Finding[]): void {
  for (const { severity, message, hint } of findings) host.say(`${severity}: ${message}\n  hint: ${hint}`);
}
