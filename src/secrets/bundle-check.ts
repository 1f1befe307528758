/**
 * Validates a bundle before use: mismatched keys and certificates, expired CAs, secrets of the wrong size. Messages name the field, never its
 * value.
 */
import { IchorError, messageOf, type SourcePosition } from '../base/errors.ts';
import { inspectCertificate, keyMatchesCertificate, readCertificate } from '../pki/inspect.ts';
import { byRule, type RuleId } from '../reference/rules/rules.ts';
import type { Finding } from '../spec/finding.ts';
import type { BundleCertificate, SecretsBundle } from '../talos/secrets-bundle.ts';
import { decodePem } from './bundle.ts';
import { positionOf, readYaml } from './yaml-source.ts';
import { keyTypeProblem, type KeyName } from './bundle-keys.ts';

export interface CheckBundleOptions {
  /** If absent, validity periods are not checked. */
  readonly now?: Date;
  /** The bundle's source, used to give findings a position. */
  readonly source?: { readonly text: string; readonly file: string };
}

const DAY_MS = 86_400_000;
/** Warn half a year before a CA expires, because its rotation affects every machine and needs planning. */
const AUTHORITY_WARNING_MS: number = 180 * DAY_MS;

export function checkBundle(bundle: SecretsBundle, options: CheckBundleOptions): readonly Finding[] {
  const source = options.source === undefined ? undefined : readYaml(options.source.text, options.source.file);
  const place = (path: string): SourcePosition | undefined =>
    source === undefined ? undefined : positionOf(source, path.split('.'));
  const problems = [...checkSecrets(bundle), ...checkServiceAccount(bundle)];

  for (const name of ['etcd', 'k8s', 'k8saggregator', 'os'] as const) {
    problems.push(...checkAuthority(name, bundle.certs[name], options.now));
  }

  return problems.map(({ path, ...problem }) => {
    const where = place(path);
    return { ...problem, message: `${path}: ${problem.message}`, where };
  });
}

/** The keys that are damaged, or that cannot work in their place. */
export function unusableKeys(bundle: SecretsBundle): readonly Finding[] {
  return checkBundle(bundle, {}).filter(({ rule }) => rule === 'bundle-key' || rule === 'bundle-key-type');
}

/** Unlike a bundle that does not open on this computer, a bundle with such a key stops an import. */
export class UnusableKeyError extends IchorError {}

export function assertUsableKeys(bundle: SecretsBundle, file: string): void {
  const [problem] = unusableKeys(bundle);
  if (problem !== undefined) throw bundleError(problem, file);
}

export function bundleError({ rule, message, hint }: Finding, file: string): IchorError {
  const Kind = rule === 'bundle-key' || rule === 'bundle-key-type' ? UnusableKeyError : IchorError;

  return new Kind('invalid-input', `${file}: ${message}`, hint === undefined ? {} : { hint });
}

/**
 * Throws on the problems that `talosctl gen config --with-secrets` rejects (`Bundle.Validate`), and on key types that cannot work.
 * Mismatched keys and secrets of the wrong size pass.
 */
export function assertTalosAcceptsBundle(bundle: SecretsBundle, file: string): void {
  const { secretboxencryptionsecret: secretbox, aescbcencryptionsecret: aescbc } = bundle.secrets;
  const hasOne = (secretbox === undefined) !== (aescbc === undefined);
  const findings = checkBundle(bundle, {});

  const problem = findings.find(
    ({ rule }) => rule === 'bundle-certificate' || (rule === 'bundle-encryption-secret' && !hasOne),
  );
  if (problem !== undefined)
    throw new IchorError('invalid-input', `Talos cannot generate configs from ${file}: ${problem.message}`);

  const unusable = findings.find(({ rule }) => rule === 'bundle-key-type');
  if (unusable !== undefined) throw bundleError(unusable, file);
}

type Problem = Pick<Finding, 'severity' | 'rule' | 'message' | 'hint'> & { readonly path: string };

function checkSecrets({ cluster, secrets, trustdinfo }: SecretsBundle): Problem[] {
  const problems: Problem[] = [];
  const error = (path: string, rule: RuleId, message: string): void =>
    void problems.push({ severity: 'error', rule, path, message });

  if (base64ByteLength(cluster.secret) !== 32) {
    error(
      'cluster.secret',
      'bundle-cluster-secret',
      'must be 32 bytes in standard base64; Talos 1.14 refuses anything else',
    );
  }

  for (const [path, token] of [
    ['secrets.bootstraptoken', secrets.bootstraptoken],
    ['trustdinfo.token', trustdinfo.token],
  ] as const) {
    if (!/^[a-z0-9]{6}\.[a-z0-9]{16}$/.test(token))
      error(path, 'bundle-token', 'must look like abcdef.0123456789abcdef (lower-case letters and digits)');
  }

  const { secretboxencryptionsecret: secretbox, aescbcencryptionsecret: aescbc } = secrets;
  if ((secretbox === undefined) === (aescbc === undefined)) {
    const which = secretbox === undefined ? 'neither is set' : 'both are set';
    error(
      'secrets',
      'bundle-encryption-secret',
      `must hold exactly one of secretboxencryptionsecret and aescbcencryptionsecret; ${which}`,
    );
  }

  if (secretbox !== undefined && base64ByteLength(secretbox) !== 32) {
    error('secrets.secretboxencryptionsecret', 'bundle-encryption-secret', 'must be 32 bytes in standard base64');
  }

  if (aescbc !== undefined && ![16, 24, 32].includes(base64ByteLength(aescbc))) {
    error(
      'secrets.aescbcencryptionsecret',
      'bundle-encryption-secret',
      'must be 16, 24 or 32 bytes in standard base64',
    );
  }

  return problems;
}

/** talosctl does not check this key, but the API server cannot start if it is damaged. */
export function assertValidServiceAccountKey(bundle: SecretsBundle, file: string): void {
  const [problem] = checkServiceAccount(bundle);
  if (problem === undefined) return;
  throw new IchorError('invalid-input', `${file}: ${problem.path}: ${problem.message}`, {
    hint: 'Restore the key from a backup, or from the config of a control plane: `ichor secrets import`. A running cluster signs its tokens with this key.',
  });
}

function checkServiceAccount({ certs }: SecretsBundle): Problem[] {
  try {
    return checkKeyType('k8sserviceaccount', certs.k8sserviceaccount.key);
  } catch (reason) {
    return [{ ...byRule('bundle-key'), path: 'certs.k8sserviceaccount.key', message: messageOf(reason) }];
  }
}

function checkKeyType(name: KeyName, key: string): Problem[] {
  const problem = keyTypeProblem(name, decodePem(key));

  return problem === undefined ? [] : [{ ...byRule('bundle-key-type'), path: `certs.${name}.key`, ...problem }];
}

function checkAuthority(name: KeyName, pair: BundleCertificate, now: Date | undefined): Problem[] {
  const path = `certs.${name}`;
  try {
    const certificate = readCertificate(decodePem(pair.crt));
    const facts = inspectCertificate(certificate);
    const problems = now === undefined ? [] : checkLifetime(`${path}.crt`, facts, now);

    if (!facts.isAuthority) {
      problems.push({
        ...byRule('bundle-authority'),
        path: `${path}.crt`,
        message: 'is not a CA certificate',
      });
    }

    if (!keyMatchesCertificate(decodePem(pair.key), certificate)) {
      problems.push({
        ...byRule('bundle-key'),
        path: `${path}.key`,
        message: 'does not match its certificate',
        hint: 'Restore the key and the certificate from the same backup. Nodes would reject everything signed with this key.',
      });
    }

    return [...problems, ...checkKeyType(name, pair.key)];
  } catch (reason) {
    return [{ ...byRule('bundle-certificate'), path, message: messageOf(reason) }];
  }
}

function checkLifetime(
  path: string,
  facts: { readonly notBefore: Date; readonly notAfter: Date },
  now: Date,
): Problem[] {
  const day = (date: Date): string => date.toISOString().slice(0, 10);
  if (facts.notAfter.getTime() <= now.getTime()) {
    const hint = 'Rotate this CA. Until then, nothing that it signed is trusted.';
    return [{ ...byRule('bundle-expired'), path, message: `expired on ${day(facts.notAfter)}`, hint }];
  }

  if (facts.notBefore.getTime() > now.getTime()) {
    const hint = 'Check the clock of this computer, and of the computer that created the bundle.';
    return [
      {
        ...byRule('bundle-not-yet-valid'),
        path,
        message: `is not valid until ${day(facts.notBefore)}`,
        hint,
      },
    ];
  }

  if (facts.notAfter.getTime() - now.getTime() < AUTHORITY_WARNING_MS) {
    return [
      {
        ...byRule('bundle-expires'),
        path,
        message: `expires on ${day(facts.notAfter)}`,
        hint: 'Plan the rotation of this CA.',
      },
    ];
  }

  return [];
}

/** The decoded length, or -1 if the text is not standard base64. */
function base64ByteLength(text: string): number {
  const bytes = Buffer.from(text, 'base64');
  return bytes.toString('base64') === text ? bytes.length : -1;
}
