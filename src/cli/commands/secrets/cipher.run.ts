import { isUtf8 } from 'node:buffer';
import { dirname, resolve } from 'node:path';
import { IchorError } from '../../../base/errors.ts';
import { wallClock } from '../../../base/system.ts';
import {
  createFileWithValue,
  decryptFile,
  encryptFile,
  rotateFile,
  setFileValue,
  updateRecipients,
} from '../../../secrets/encrypted-file.ts';
import { replacePrivateFile } from '../../../secrets/private-file.ts';
import { recipientFindings } from '../../../secrets/recipient-check.ts';
import { createSystemSources } from '../../../secrets/system-sources.ts';
import type { IchorContext } from '../../context.ts';
import { namedFileOf, say } from '../../output.ts';
import { safeText } from '../../terminal/safe-text.ts';
import type { CipherFlags } from './route.ts';
import { shellWord } from '../../../base/shell-word.ts';
import {
  readFileKeys,
  reportAccess,
  reportRecipients,
  sayFindings,
  warnIfDataKeyStays,
  warnOfDroppedKeys,
} from '../../../app/credentials/file-access.ts';
import { shortList } from '../../../app/credentials/history-findings.ts';
import { searchedHistoryText, searchHistory } from '../../../app/credentials/history-search.ts';
import { findRepositoryRoot, realPathOf } from '../../../app/project/repository.ts';
import { plural } from '../../../base/plural.ts';
import { readTextFile } from '../../../base/text-file.ts';
import { knownSecretsIn } from '../../../secrets/known-secrets.ts';
import { commentFindings } from '../../../secrets/plaintext.ts';
import { readableComments } from '../../../secrets/readable-comments.ts';
import { MAX_SECRET_BYTES, refuseLarger } from '../../../base/credential.ts';
import { defaultEncryption } from '../../../app/credentials/default-encryption.ts';
import { reportRemainingAccess } from '../../../app/credentials/remaining-access.ts';

export async function runEncrypt(this: IchorContext, flags: CipherFlags, file: string): Promise<void> {
  const options = newFileOptions(this, file, flags);
  const result = await encryptFile(options);
  const { form, recipients, plain, leftReadable = [] } = result;
  say(
    this,
    `${file}: encrypted (${form}) for ${recipients.join(', ')}. Unencrypted copies in Git or in backups remain, so rotate any secret that was ever committed.`,
  );
  if (leftReadable.length > 0)
    say(this, `The rule in .sops.yaml leaves these values readable: ${shortList(leftReadable)}.`);
  if (form === 'sops') reportComments(this, file);
  if (plain !== undefined) await reportLeaks(this, file, plain);
  await options.report(recipients);
  warnIfDataKeyStays(this, file, result);
}

function reportComments(context: IchorContext, file: string): void {
  const text = readTextFile(resolve(context.cwd, file));
  const lines = readableComments(text).flatMap(({ line, hasCredential }) => (hasCredential ? [] : String(line)));

  if (lines.length > 0)
    say(
      context,
      `The rule leaves the ${plural(lines.length, 'comment on line', 'comments on lines')} ${shortList(lines)} readable.`,
    );

  sayFindings(
    context,
    commentFindings({ path: file, text }).map((finding) => ({ ...finding, severity: 'warning' })),
  );
}

async function reportLeaks(context: IchorContext, file: string, plain: string): Promise<void> {
  const root = findRepositoryRoot(dirname(realPathOf(resolve(context.cwd, file))));
  if (root === undefined) return;

  const secrets = knownSecretsIn(file, plain);
  const { findings, searched } = await searchHistory(context, root, { secrets, byShape: false });

  if (searched !== undefined) say(context, searchedHistoryText(searched, false));
  // The file is encrypted, so this command has not failed.
  sayFindings(
    context,
    findings.map((finding) => (finding.severity === 'error' ? { ...finding, severity: 'warning' } : finding)),
  );
}

export async function runDecrypt(this: IchorContext, flags: { readonly to?: string }, file: string): Promise<void> {
  const content = await decryptFile(resolve(this.cwd, file), identitiesOf(this));
  const to = namedFileOf(flags.to);
  if (to === undefined) {
    if (!isUtf8(content))
      throw new IchorError('invalid-input', `${file} does not hold text, so Ichor does not print it`, {
        hint: 'Write it to a file with `--to FILE`.',
      });

    // Escape control characters only on a terminal.
    const text = new TextDecoder().decode(content);
    this.process.stdout.write(this.process.stdout.isTTY === true ? safeText(text, false) : text);
    return;
  }

  await replacePrivateFile(resolve(this.cwd, to), content);
  say(this, `Wrote ${to} unencrypted (mode 0600).`);
}

export async function runRotate(this: IchorContext, flags: CipherFlags, file: string): Promise<void> {
  const { recipients, removed } = await rotateFile(optionsOf(this, file, flags));
  say(
    this,
    `${file}: encrypted again for ${recipients.join(', ')}. The secrets themselves are unchanged. After a leak, run \`ichor rotate all\` to replace the cluster's secrets.`,
  );
  await reportAccess(this, file, recipients);
  await reportRemainingAccess(this, file, removed);
}

export async function runRecipients(this: IchorContext, flags: CipherFlags, file: string): Promise<void> {
  const change = await updateRecipients(optionsOf(this, file, flags));
  if (change === undefined) {
    const keyed = await readFileKeys(this, file);
    const differs = keyed !== undefined && (await recipientFindings(this.cwd, [keyed])).length > 0;
    say(
      this,
      differs
        ? `${file} is unchanged, because it already has these age recipients.`
        : `${file} already has these recipients.`,
    );
    await reportRecipients(this, file);

    return;
  }

  warnIfDataKeyStays(this, file, change);
  const hasNewKey = change.removed.length > 0 && change.whyKeyStays === undefined;
  say(this, `${file}: recipients changed${hasNewKey ? ', with a new data key' : ''}.`);
  await reportAccess(this, file);
  await reportRemainingAccess(this, file, change.removed);
}

export async function runSet(this: IchorContext, _flags: object, file: string, key: string): Promise<void> {
  const value = (await this.readStdin()).replace(/\r?\n$/, '');
  if (value === '')
    throw new IchorError('invalid-input', `no value for ${key} was provided on standard input`, {
      hint: `printf %s "$VALUE" | ichor secrets set ${shellWord(file)} ${shellWord(key)}`,
    });

  refuseLarger(MAX_SECRET_BYTES, value, `the value of ${key}`);
  const recipientHint = 'Write a .sops.yaml, or run this in the directory of a cluster.yaml whose bundle is encrypted.';
  const options = { ...newFileOptions(this, file, {}), recipientHint };
  const recipients = await createFileWithValue(options, key.split('.'), value);

  if (recipients !== undefined) {
    say(this, `${file}: created with ${key}, encrypted for ${recipients.join(', ')}.`);
    await options.report(recipients);
  } else {
    const change = await setFileValue(options, key.split('.'), value);
    say(this, `${file}: ${key} set.`);
    await reportRecipients(this, file);
    warnIfDataKeyStays(this, file, change);
  }

  const { warnOfStoredValue } = await import('../../../app/credentials/stored-value.ts');
  await warnOfStoredValue(this, file, key, value);
}

function newFileOptions(context: IchorContext, file: string, flags: CipherFlags) {
  let model: string | undefined;
  return {
    ...optionsOf(context, file, flags),
    fallback: () => defaultEncryption(context, file, flags.age, (bundle) => void (model = bundle)),
    /** Call it once the file is written. */
    async report(recipients: readonly string[]): Promise<void> {
      if (model !== undefined) await warnOfDroppedKeys(context, file, await readFileKeys(context, model));
      await reportAccess(context, file, recipients);
    },
  };
}

function optionsOf(context: IchorContext, file: string, flags: CipherFlags) {
  return {
    path: resolve(context.cwd, file),
    now: wallClock.date(),
    random: context.random,
    identities: identitiesOf(context),
    recipients: flags.age,
  };
}

function identitiesOf(context: IchorContext) {
  return createSystemSources({ folder: context.cwd, env: context.env, signal: context.signal }).identities;
}
