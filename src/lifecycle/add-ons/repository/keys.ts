/** Compares the age keys that the cluster file gives to Flux with the recipients of the Secrets in Git. No Secret of an application is opened. */
import type { GitContent } from '../../../addons/chain/git-items.ts';
import { specOf, type SyncBuild } from '../../../addons/git/deployment.ts';
import { controllerKeySecret, keySecretOf, keySecretsOf } from '../../../addons/git/flux-keys.ts';
import { nameOf, type GitDocument } from '../../../addons/git/held-chart.ts';
import type { RepositoryCharts } from '../../../addons/git/repository-charts.ts';
import type { AddonSources } from '../../../addons/sources.ts';
import { groupBy } from '../../../base/node-names.ts';
import { counted } from '../../../base/plural.ts';
import { fieldsOf, listField, textField } from '../../../base/record.ts';
import { texts } from '../../../kubernetes/objects.ts';
import type { Manifest } from '../../../kubernetes/port.ts';
import { byRule } from '../../../reference/rules/rules.ts';
import { recipientOf } from '../../../secrets/age.ts';
import type { Finding } from '../../../spec/finding.ts';
import { gitOpsOf } from '../../../spec/gitops.ts';
import { findingAt } from '../../../spec/lint/rule.ts';
import type { Cluster } from '../../../spec/model.ts';
import { placeIn, syncText, talosManifestsOf, type Survey } from './survey.ts';
import { readSupplied, type SuppliedSources } from '../../../addons/chain/supplied.ts';

/** The Secret that `gitops.flux.ageKey` becomes. */
const OWN_SECRET = 'sops-age';

export async function keyFindings(
  survey: Survey,
  sources: AddonSources,
  signal: AbortSignal,
): Promise<readonly Finding[]> {
  const { cluster, builds, inGit } = survey;
  const { flux } = gitOpsOf(cluster);
  if (flux === undefined) return [];

  const supplied = await readChainSecrets(cluster, sources, signal);
  const created = [...(supplied ?? []).map(({ metadata }) => metadata.name), ...(flux.ageKey ? [OWN_SECRET] : [])];
  const isComplete = supplied !== undefined && (cluster.keep ?? flux.manifests) === undefined;
  const missing = isComplete ? missingKeyProblem(cluster, inGit, created) : undefined;
  const findings = [
    ...(missing ? [findingAt(cluster, { ...byRule('git-key-missing'), ...missing }, ['gitops'])] : []),
    ...encryptedKindFindings(survey),
    ...builds.flatMap((build) => undecryptedFindings(build, survey)),
  ];
  const ofController = controllerKeySecret(inGit, cluster.bootstrap);
  const keyOf = ({ way }: SyncBuild): string | undefined => {
    const sync = way.at(-1);
    if (sync !== undefined) return keySecretOf(sync, ofController);
    return survey.hasPlainRoot && flux.ageKey !== undefined ? OWN_SECRET : undefined;
  };
  const encrypted = builds.filter(({ objects }) => objects.some(needsAgeKey));

  for (const [name, users] of groupBy(encrypted, keyOf)) {
    if (name === undefined || !created.includes(name)) continue;
    const keys = await readKeys(name, cluster, sources.local ?? sources, signal);
    findings.push(...(keys ? await lockedFindings(name, keys, users, survey) : [unopenedFinding(name, cluster)]));
  }

  return findings;
}

/** The objects of `bootstrap.secrets`. Undefined if a file cannot be opened, or shows none. */
export async function readChainSecrets(
  cluster: Cluster,
  sources: SuppliedSources,
  signal: AbortSignal,
): Promise<readonly Manifest[] | undefined> {
  if (cluster.bootstrap?.unreadable !== undefined) return undefined;

  const lists = await readSupplied(cluster, sources, signal).catch(() => undefined);
  return lists?.every(({ length }) => length > 0) ? lists.flat() : undefined;
}

/** Says so if Flux decrypts only with Secrets that nothing creates. `created` are the names of those that Ichor does. */
export function missingKeyProblem(
  cluster: Cluster,
  inGit: RepositoryCharts,
  created: readonly string[],
): Readonly<Record<'message' | 'hint', string>> | undefined {
  const names = keySecretsOf(inGit, cluster.bootstrap);
  // With one key, Flux can decrypt the others.
  if (names.length === 0 || names.some((name) => created.includes(name) || name.includes('${'))) return undefined;

  const ofOperators = [...inGit.deployed.values()].filter((text) =>
    /^kind: (?!Secret\b)\w*(Secret|Password)/m.test(text),
  );
  const others = [...ofOperators, ...talosManifestsOf(cluster)];
  if (names.some((name) => others.some((text) => text.includes(name)))) return undefined;

  return {
    message: `Flux decrypts with the Secret ${names[0]}, and nothing in the cluster file creates it`,
    hint: `A new cluster needs it. Add its file to \`bootstrap.secrets\`${names[0] === OWN_SECRET ? ', or set `gitops.flux.ageKey`' : ''}.`,
  };
}

/** Names a Secret in Git, if the chain has age keys and those open none at all. That holds whichever Kustomization uses which key. */
export async function findSecretIfAllLocked({ supplied, deployed }: GitContent): Promise<string | undefined> {
  const recipients = await recipientsOf(supplied.flatMap(keysIn));
  if (recipients === undefined) return undefined;
  const encrypted = [...deployed].filter(([, text]) => /^kind: Secret\s*$/m.test(text) && /recipient: age1/.test(text));
  const opensOne = encrypted.some(([, text]) => recipients.some((recipient) => text.includes(recipient)));
  return opensOne ? undefined : encrypted[0]?.[0];
}

/** The key files that the cluster file puts into the Secret. Undefined if one cannot be opened. */
async function readKeys(
  name: string,
  cluster: Cluster,
  sources: Pick<AddonSources, 'readFile' | 'secret'>,
  signal: AbortSignal,
): Promise<readonly string[] | undefined> {
  const reference = name === OWN_SECRET ? gitOpsOf(cluster).flux?.ageKey : undefined;
  // Reading it could use it up.
  if (reference?.isEphemeral === true) return undefined;

  const own = reference === undefined ? '' : await sources.secret(reference).catch(() => undefined);
  const supplied = await readChainSecrets(cluster, sources, signal);
  if (own === undefined || supplied === undefined) return undefined;

  return [own, ...supplied.filter(({ metadata }) => metadata.name === name).flatMap(keysIn)];
}

function keysIn(secret: Manifest): readonly string[] {
  return Object.entries(texts(secret, 'data'))
    .filter(([key]) => key.endsWith('.agekey'))
    .map(([, value]) => Buffer.from(value, 'base64').toString());
}

/** Undefined for samples and placeholders, which have no identity. A damaged identity opens nothing. */
async function recipientsOf(keys: readonly string[]): Promise<readonly string[] | undefined> {
  const identities = keys.flatMap((text) => text.match(/^AGE-SECRET-KEY-\S+/gm) ?? []);
  if (identities.length === 0) return undefined;
  return (await Promise.all(identities.map((one) => recipientOf(one).catch(() => [])))).flat();
}

function isEncrypted({ fields }: GitDocument): boolean {
  const annotations = fieldsOf(fieldsOf(fields['metadata'])['annotations']);
  return (
    'sops' in fields && textField(annotations, 'kustomize.toolkit.fluxcd.io/decrypt')?.toLowerCase() !== 'disabled'
  );
}

/** False if PGP or a key service opens the object too: Ichor cannot tell whether Flux has access to those. */
function needsAgeKey(object: GitDocument): boolean {
  const sops = fieldsOf(object.fields['sops']);
  const methods = Object.keys(sops).filter((key) => listField(sops, key).length > 0);
  return isEncrypted(object) && methods.join() === 'age';
}

async function lockedFindings(
  name: string,
  keys: readonly string[],
  users: readonly SyncBuild[],
  survey: Survey,
): Promise<readonly Finding[]> {
  const recipients = await recipientsOf(keys);
  if (recipients === undefined) return [];

  const isLocked = (one: GitDocument): boolean =>
    needsAgeKey(one) && !recipients.some((recipient) => JSON.stringify(one.fields['sops']).includes(recipient));
  const [first, ...more] = new Set(users.flatMap(({ objects }) => objects.filter(isLocked).map(({ file }) => file)));
  if (first === undefined) return [];

  // Git may replace the Secret, and another namespace has a Secret of its own.
  const mayHaveOtherKey =
    survey.builds.some(({ objects }) => objects.some((one) => nameOf(one).name === name)) ||
    users.some(({ way }) => way.slice(-1).some((sync) => nameOf(sync).namespace !== 'flux-system'));
  const others = more.length > 3 ? [...more.slice(0, 2), counted(more.length - 2, 'other file')] : more;

  return [
    {
      rule: 'git-secret-locked',
      severity: mayHaveOtherKey ? 'notice' : survey.severity,
      message: `the age key that the cluster file gives Flux in ${name} cannot decrypt ${['this file', ...others].join(', ')}`,
      hint: `Give Flux the key for which the Secrets are encrypted. Or add ${recipients[0] ?? 'a valid key'} to their rule in .sops.yaml, decrypt them, and encrypt them again.`,
      where: placeIn(survey, first, 'recipient'),
    },
  ];
}

function unopenedFinding(name: string, cluster: Cluster): Finding {
  const message = `the Secrets in Git were not compared with Flux's key in ${name}, which this command cannot open`;
  const hint = '`ichor plan` compares them on a computer that has your keys, unless the reference is ephemeral.';
  return findingAt(cluster, { ...byRule('git-not-checked'), message, hint }, ['gitops']);
}

/** Flux refuses a Kustomization with a Secret that is still encrypted. A root that Ichor does not write may patch `decryption` in. */
function undecryptedFindings(build: SyncBuild, survey: Survey): readonly Finding[] {
  const sync = build.way.at(-1);
  if (!survey.hasPlainRoot || !sync || sync.unknown || sync.unreadable || specOf(sync)['decryption']) return [];

  const secret = build.objects.find((one) => one.fields['kind'] === 'Secret' && isEncrypted(one));
  if (secret === undefined) return [];

  return [
    {
      rule: 'git-secret-locked',
      severity: survey.severity,
      message: `this Secret is encrypted, and ${syncText(build)} has no \`decryption\``,
      hint: `Add \`decryption: { provider: sops, secretRef: { name: ${OWN_SECRET} } }\` to its \`spec\` in ${sync.file}.`,
      where: placeIn(survey, secret.file),
    },
  ];
}

/** Such a file was encrypted by a rule for other files, which may lack Flux' key too. */
function encryptedKindFindings(survey: Survey): readonly Finding[] {
  return survey.builds
    .flatMap(({ objects }) => objects)
    .filter(({ fields }) => String(fields['kind']).startsWith('ENC[') && 'metadata' in fields)
    .map(({ file }) => ({
      ...byRule('git-kind-encrypted'),
      message: 'the `kind` of this object is encrypted, and Flux expects it to be readable',
      hint: "Give the file a rule in .sops.yaml with Flux's key and `encrypted_regex: ^(data|stringData)$`. Then decrypt it, and encrypt it again.",
      where: placeIn(survey, file),
    }));
}
