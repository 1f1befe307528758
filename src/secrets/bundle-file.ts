/** Loads and creates the cluster's bundle file. A new bundle never overwrites an existing one, and is encrypted before it is written. */
import { basename } from 'node:path';
import { decodeStoredText } from './stored-text.ts';
import { IchorError } from '../base/errors.ts';
import type { Random } from '../base/system.ts';
import type { Finding } from '../spec/finding.ts';
import type { SecretsBundle } from '../talos/secrets-bundle.ts';
import { decryptAge, generateIdentity } from './age.ts';
import { missingKeyHint, type Identities } from './identities.ts';
import { assertUsableKeys, bundleError, checkBundle } from './bundle-check.ts';
import { beginBundle, parseBundle, renderBundle, type PendingBundle } from './bundle.ts';
import { createPrivateFile, isOpenToOthers, readOptionalFile } from './private-file.ts';
import { findCreationRule } from './sops/creation-rules.ts';
import { decryptSops, encryptSops, isSopsText, type SopsEncryption } from './sops/file.ts';
import { needsSops } from './sops/data-key.ts';
import { onlyFor } from './sops/key-rule.ts';
import { shellWord } from '../base/shell-word.ts';
import { hasValsReferences, withValsValues, type RunSecretCommand } from './vals.ts';
import { falseEncryptionText, readableSecrets, requireSealed } from './readable.ts';

export interface LoadedBundle {
  readonly bundle: SecretsBundle;
  readonly path: string;
  readonly origin: 'loaded' | 'created';
  /** False also for a SOPS file whose rule has left a secret readable. */
  readonly isEncrypted: boolean;
  /** Non-fatal problems to show to the user. */
  readonly warnings: readonly string[];
}

/** How a new file is protected. The default comes from the nearest `.sops.yaml`; if there is none, nothing is written. */
export type BundleProtection =
  | { readonly kind: 'recipients'; readonly recipients: readonly string[] }
  | { readonly kind: 'plaintext' };

export interface LoadBundleOptions {
  readonly path: string;
  /** The values of `${NAME}` in a bundle. */
  readonly env?: Readonly<Record<string, string | undefined>>;
  /** Runs `vals` to resolve `ref+…` values. If absent, a bundle that contains them is refused. */
  readonly exec?: RunSecretCommand;
  /** Called only when the file turns out to be encrypted. */
  readonly identities: () => Promise<Identities>;
  /** If set, CAs that have expired or will expire soon cause warnings. */
  readonly now?: Date;
}

export interface CreateBundleOptions {
  readonly path: string;
  readonly now: Date;
  readonly random: Random;
  readonly protection?: BundleProtection;
  /** Called only for keys that need `sops`. */
  readonly identities?: () => Promise<Identities>;
  /** The content to write: a bundle from elsewhere, or a new one for this version contract. */
  readonly content:
    | { readonly kind: 'new'; readonly talos: string }
    | { readonly kind: 'given'; readonly bundle: SecretsBundle };
}

/** Returns undefined if the file does not exist. Throws if no machine would accept the bundle, as when a key does not match its certificate. */
export async function loadBundle(options: LoadBundleOptions): Promise<LoadedBundle | undefined> {
  const text = await readOptionalFile(options.path);
  if (text === undefined) return undefined;

  const loaded = await readBundle(text, options);
  const findings = checkBundle(loaded.bundle, options.now === undefined ? {} : { now: options.now });
  const isValidityFinding = ({ rule }: Finding): boolean => TIME_RULES.has(rule);
  const [broken] = findings.filter((finding) => !isValidityFinding(finding));
  if (broken !== undefined) throw bundleError(broken, options.path);

  const ending = findings
    .filter(isValidityFinding)
    .map(({ message, hint }) => `${options.path}: ${message}. ${hint ?? ''}`.trimEnd());
  return { ...loaded, warnings: [...loaded.warnings, ...ending] };
}

/** These findings do not stop a bundle from loading, since it must be loaded to be repaired. */
const TIME_RULES: ReadonlySet<string> = new Set(['bundle-expired', 'bundle-not-yet-valid', 'bundle-expires']);

/** Like `loadBundle`, without the checks. If `isOnDisk` is false, `path` is used only in messages. */
export async function readBundle(text: string, options: LoadBundleOptions, isOnDisk = true): Promise<LoadedBundle> {
  const { path } = options;
  if (isSopsText(text)) {
    const plain = await decryptSops(text, path, await options.identities());
    const readable = readableSecrets(text);
    const isEncrypted = readable.length === 0;
    const warnings = isEncrypted || !isOnDisk ? [] : await plaintextWarnings(path, falseEncryptionText(path, readable));
    return { bundle: parseBundle(plain, path), path, origin: 'loaded', isEncrypted, warnings };
  }

  if (/^\s*-----BEGIN AGE ENCRYPTED FILE-----/.test(text)) {
    const plain = await decryptAge(new TextEncoder().encode(text), (await options.identities()).keys);
    if (plain === undefined)
      throw new IchorError('secret-unavailable', `no key to decrypt ${path}`, {
        hint: missingKeyHint(await options.identities()),
      });

    return {
      bundle: parseBundle(decodeStoredText(plain, path), path),
      path,
      origin: 'loaded',
      isEncrypted: true,
      warnings: [],
    };
  }

  const filled = substituteEnv(options.env ?? {}, text, path);
  refuseOnePasswordReferences(filled, path, filled !== text);
  const bundle = parseBundle(
    hasValsReferences(filled) ? await withValsValues(filled, path, options.exec) : filled,
    path,
  );

  // A bundle may mix secrets from the environment or from vals with literal ones.
  const isPlain = (filled === text && !hasValsReferences(text)) || readableSecrets(text).length > 0;
  const warnings = isPlain && isOnDisk ? await plaintextWarnings(path) : [];
  return { bundle, path, origin: 'loaded', isEncrypted: false, warnings };
}

/** Ichor does not run `op` itself, so a bare reference would be taken for the secret. */
function refuseOnePasswordReferences(text: string, path: string, hasVariables: boolean): void {
  if (!/^[^#\n]*:\s+["']?(?:\{\{\s*)?op:\/\//m.test(text)) return;
  throw new IchorError('invalid-input', `${path} has references to 1Password (op://…) in place of its secrets`, {
    hint: hasVariables
      ? 'Let 1Password fill in the variables: `op run -- ichor plan` (docs/guide/secrets.md).'
      : 'Write each as `ref+op://…`, which Ichor resolves with vals. Or write `${NAME}`, move the reference into a file, and run `op run --env-file FILE -- ichor plan` (docs/guide/secrets.md).',
  });
}

/** Replaces `${NAME}` placeholders with environment variables, as talhelper does. A password manager can then supply them for one run. */
function substituteEnv(env: Readonly<Record<string, string | undefined>>, text: string, path: string): string {
  const names = [...new Set([...text.matchAll(/\$\{(\w+)\}/g)].map(([, name = '']) => name))];
  const missing = names.filter((name) => (env[name] ?? '') === '');
  if (missing.length > 0)
    throw new IchorError(
      'secret-unavailable',
      `${path} takes its secrets from the environment, and these variables are not set: ${missing.join(', ')}`,
      {
        hint: 'Provide the variables as you do for talhelper: `sops exec-env talenv.sops.yaml "ichor plan"`, `op run -- ichor plan`, …',
      },
    );

  return text.replaceAll(/\$\{(\w+)\}/g, (_, name: string) => env[name] ?? '');
}

/** A bundle that is not yet written to disk, so that an unused bundle leaves no stray key file. */
export interface BundleDraft {
  /** The bundle being generated. Its `whole` promise rejects if the bundle cannot be encrypted as requested. */
  readonly bundle: PendingBundle;
  /** Writes the bundle. Throws `refused` if the file exists by now. */
  readonly keep: () => Promise<LoadedBundle>;
}

/** Writes a new bundle. Throws `refused` if the file already exists, whatever its content. */
export async function createBundle(options: CreateBundleOptions): Promise<LoadedBundle> {
  if ((await readOptionalFile(options.path)) !== undefined) throw bundleExistsError(options.path);
  return (await draftBundle(options)).keep();
}

/** Rejects if there is no recipient. A rule that would leave secrets unencrypted is not detected until the bundle is complete. */
export async function draftBundle(options: CreateBundleOptions): Promise<BundleDraft> {
  const { path, content } = options;
  if (content.kind === 'given') assertUsableKeys(content.bundle, 'the imported secrets');

  const encryption = await encryptionFor(path, options.protection);
  const bundle =
    content.kind === 'given'
      ? { draft: content.bundle, whole: Promise.resolve(content.bundle) }
      : await beginBundle({ talos: content.talos, now: options.now, random: options.random });
  const context = { file: path, now: options.now, random: options.random, identities: options.identities };
  const written = bundle.whole.then(async (whole) => ({
    whole,
    text:
      encryption === undefined
        ? renderBundle(whole)
        : requireSealed(await encryptSops(renderBundle(whole), encryption, context), path),
  }));
  const whole = written.then((draft) => draft.whole);

  // Avoid an unhandled rejection if the command ends without using the bundle.
  whole.catch(() => undefined);
  // A prompt for a PIN must not meet the output of a run.
  if (encryption !== undefined && (await needsSops(encryption))) await whole;

  return {
    bundle: { draft: bundle.draft, whole },
    async keep() {
      const draft = await written;
      if (!(await createPrivateFile(path, draft.text))) throw bundleExistsError(path);
      const warnings = encryption === undefined ? await plaintextWarnings(path) : [];
      return { bundle: draft.whole, path, origin: 'created', isEncrypted: encryption !== undefined, warnings };
    },
  };
}

/** Throws if `createBundle` would refuse the recipients or the rule. It encrypts `sample` in memory, and asks no key service or token. */
export async function checkProtection(
  sample: SecretsBundle,
  options: Omit<CreateBundleOptions, 'content'>,
): Promise<void> {
  const { path, now, random, identities } = options;
  const encryption = await encryptionFor(path, options.protection);
  if (encryption === undefined) return;

  const isPlainAge = encryption.allKeys === undefined && !(await needsSops(encryption));
  const trial = isPlainAge ? encryption : onlyFor([(await generateIdentity()).recipient], encryption);
  requireSealed(await encryptSops(renderBundle(sample), trial, { file: path, now, random, identities }), path);
}

function bundleExistsError(path: string): IchorError {
  return new IchorError('refused', `${path} already exists, and replacing it would lock you out of its cluster`, {
    hint: 'Use the existing bundle, or choose another path. If that bundle is no longer needed, remove it by hand.',
  });
}

/** As `loadBundle`, but a missing file is an error. */
export async function loadRequiredBundle(options: LoadBundleOptions): Promise<LoadedBundle> {
  const loaded = await loadBundle(options);
  if (loaded !== undefined) return loaded;
  throw new IchorError('not-found', `there is no secrets bundle at ${options.path}`, {
    hint: 'For a new cluster, create a bundle with `ichor secrets generate` (add --own-key if you have no .sops.yaml). For a running cluster, get the bundle from a backup or from a control plane (`ichor secrets import`).',
  });
}

async function encryptionFor(
  path: string,
  protection: BundleProtection | undefined,
): Promise<SopsEncryption | undefined> {
  if (protection?.kind === 'plaintext') {
    if (/\.sops\.[^.]+$/.test(basename(path))) {
      throw new IchorError(
        'refused',
        `${path} is named like an encrypted file, so Ichor will not write plaintext to it`,
        {
          hint: 'Pass recipients with --age, or use a name without .sops for a plaintext file.',
        },
      );
    }
    return undefined;
  }

  const rule = await findCreationRule(path, readOptionalFile);
  // Explicit recipients replace the rule's recipients. The rule's other settings still apply.
  if (protection?.kind === 'recipients') return onlyFor(protection.recipients, rule);
  if (rule !== undefined) return rule;

  throw new IchorError(
    'secret-unavailable',
    `${path} cannot be encrypted: no recipient was given, and no .sops.yaml is in its directory or above`,
    {
      hint: 'Pass a public key (from age-keygen) with --age age1…, or write a .sops.yaml. For a new cluster, `ichor secrets generate --own-key` creates the key. --plaintext writes the file in the clear, and needs a file name without .sops.',
    },
  );
}

async function plaintextWarnings(
  path: string,
  problem = `${path} holds the cluster's keys in the clear`,
): Promise<readonly string[]> {
  const warnings = [
    `${problem}. Anybody who reads it controls the cluster. Encrypt it before it goes to Git: ichor secrets encrypt ${shellWord(path)}`,
  ];
  if ((await isOpenToOthers(path)) === true)
    warnings.push(`${path} can be read by other users of this machine. Run chmod 600 ${path}`);
  return warnings;
}
