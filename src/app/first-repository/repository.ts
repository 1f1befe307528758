/** Makes the files of a first repository for Flux. Secrets are encrypted in memory, and no existing file is replaced. */
import { existsSync, lstatSync, readdirSync } from 'node:fs';
import { dirname, join, relative, resolve, sep } from 'node:path';
import { stringify } from 'yaml';
import { IchorError } from '../../base/errors.ts';
import { wallClock } from '../../base/system.ts';
import { createFile, makeFolder } from '../../base/written-file.ts';
import { generateIdentity } from '../../secrets/age.ts';
import { readOptionalFile } from '../../secrets/private-file.ts';
import { recipientsOfFile } from '../../secrets/recipients.ts';
import { findCreationRule } from '../../secrets/sops/creation-rules.ts';
import { encryptSops, type SopsEncryption } from '../../secrets/sops/file.ts';
import { namesOf } from '../../secrets/sops/data-key.ts';
import { alsoFor, asKeyRule, type SopsRecipients } from '../../secrets/sops/key-rule.ts';
import type { Cluster } from '../../spec/model.ts';
import { ownRecipient } from '../credentials/own-key.ts';
import { identitiesOf } from '../credentials/secrets.ts';
import type { Host } from '../environment/host.ts';
import { renovateConfig } from '../outdated/renovate.ts';
import type { AddressPool } from './address-pool.ts';
import type { GitOpsSettings } from './gitops-block.ts';
import { APP_SECRET_FILE, appSecret, KUBERNETES_FOLDER, manifestFiles } from './manifests.ts';
import { generateDeployKey } from './ssh-keys.ts';
import { reportAccess, reportRecipients } from '../credentials/file-access.ts';
import { requireSealed } from '../../secrets/readable.ts';
import { SECRET_VALUES_RULE } from '../../secrets/sops/rules.ts';
import { FLUX_SECRETS_FILE, PUBLIC_KEY_FILE } from '../../spec/gitops.ts';

const RULES_FILE = '.sops.yaml';

export interface RepositoryRequest extends GitOpsSettings {
  readonly cluster: Pick<Cluster, 'name' | 'file' | 'secrets'>;
  readonly pool: AddressPool | undefined;
  /** The recipients that `--age` names. */
  readonly recipients: readonly string[] | undefined;
}

export interface FirstRepository {
  /** Contents by paths from the working directory. */
  readonly files: ReadonlyMap<string, string>;
  /** The cluster's bundle, to which new rules apply as well. */
  readonly bundle: string;
  /** The folder among them that Flux applies. */
  readonly synced: string;
  /** The public half, which the Git server needs. */
  readonly deployKey?: string;
  /** The rule that an existing `.sops.yaml` needs as its first, for the sops program: that searches from the working directory. */
  readonly missingRule?: { readonly file: string; readonly rule: string };
  /** The existing config of Renovate, which was left alone. */
  readonly ownRenovateConfig?: string;
}

/** The first path that a first repository needs, and that the folder has already. */
export function takenName({ cwd }: Pick<Host, 'cwd'>, folder: string): string | undefined {
  const isTaken = (name: string): boolean => {
    const entry = lstatSync(resolve(cwd, name), { throwIfNoEntry: false });
    return entry !== undefined && !(entry.isDirectory() && readdirSync(resolve(cwd, name)).length === 0);
  };
  return [KUBERNETES_FOLDER, FLUX_SECRETS_FILE, PUBLIC_KEY_FILE].map((one) => join(folder, one)).find(isTaken);
}

export function refuseOccupied(host: Pick<Host, 'cwd'>, folder: string): void {
  const taken = takenName(host, folder);
  if (taken !== undefined)
    throw new IchorError('refused', `${taken} already exists, and the new repository needs that path`, {
      hint: 'Nothing was written. Move it away. To sync an existing repository, set `gitops` in the cluster file instead.',
    });
}

/** Writes nothing, except for the user's age key if there is none yet. */
export async function draftRepository(host: Host, request: RepositoryRequest): Promise<FirstRepository> {
  const { cluster, access, checkout } = request;
  const folder = dirname(cluster.file);
  const owners = await ownersOf(host, request);
  const flux = await generateIdentity();
  const key = access.kind === 'ssh' ? generateDeployKey(host.random, `flux@${cluster.name}`) : undefined;
  const secrets = {
    ageKey: flux.identity,
    ...(key && { sshKey: key.privateKey }),
    ...(access.kind === 'token' && { token: access.token }),
  };
  const secretsText = Object.entries(secrets).map(([name, value]) => `${name}: ${JSON.stringify(value)}\n`);
  const context = { now: wallClock.date(), random: host.random, identities: identitiesOf(host, undefined) };
  const encrypted = async (file: string, text: string, encryption: SopsEncryption): Promise<string> =>
    requireSealed(await encryptSops(text, encryption, { ...context, file }), file);
  const shared = { ...alsoFor([flux.recipient], owners), rule: SECRET_VALUES_RULE };
  const example = appSecret(Buffer.from(host.random.bytes(16)).toString('hex'));
  const rules = nearestRules(resolve(host.cwd, folder));
  const ownRenovateConfig = RENOVATE_FILES.map((name) => join(folder, checkout, name)).find((path) =>
    existsSync(resolve(host.cwd, path)),
  );
  const files = {
    ...(rules === undefined && { [RULES_FILE]: rulesText(owners, shared) }),
    [FLUX_SECRETS_FILE]: await encrypted(FLUX_SECRETS_FILE, secretsText.join(''), owners),
    ...(key && { [PUBLIC_KEY_FILE]: `${key.publicKey}\n` }),
    ...manifestFiles({ ...request, cluster: cluster.name }),
    ...(rules !== undefined && { [join(KUBERNETES_FOLDER, RULES_FILE)]: folderRulesText(shared) }),
    [APP_SECRET_FILE]: await encrypted(APP_SECRET_FILE, example, shared),
    ...(ownRenovateConfig === undefined && { [join(checkout, 'renovate.json')]: renovateText() }),
  };
  const below = relative(dirname(rules ?? ''), resolve(host.cwd, folder, KUBERNETES_FOLDER)).replaceAll(sep, '/');

  return {
    files: new Map(Object.entries(files).map(([path, text]) => [join(folder, path), text])),
    bundle: cluster.secrets,
    synced: join(folder, KUBERNETES_FOLDER, sep),
    deployKey: key?.publicKey,
    missingRule: rules ? { file: relative(host.cwd, rules), rule: appRule(below, shared) } : undefined,
    ownRenovateConfig: ownRenovateConfig || undefined,
  };
}

export async function writeRepository(host: Host, { files, bundle }: FirstRepository): Promise<void> {
  const { cwd } = host;
  for (const [path, text] of files) {
    await makeFolder(dirname(resolve(cwd, path)), { hint: 'Check the permissions of the directory.' });
    if (!(await createFile(resolve(cwd, path), text)))
      throw new IchorError('refused', `${path} already exists, so the repository is incomplete`, {
        hint: 'Remove the files that were written, and run the command again.',
      });
    if (path.endsWith(FLUX_SECRETS_FILE)) await reportAccess(host, path);
  }

  await reportRecipients(host, bundle);
}

/** Whoever opens the cluster's secrets, or will open them, also opens the new files. */
async function ownersOf(host: Host, { cluster, recipients = [] }: RepositoryRequest): Promise<SopsRecipients> {
  const path = resolve(host.cwd, cluster.secrets);
  const bundle = await readOptionalFile(path);
  const ofBundle = await recipientsOfFile(bundle ?? '', path, identitiesOf(host, undefined));
  const known = alsoFor(recipients, ofBundle ?? { recipients: [] });
  if (namesOf(known).length > 0) return known;
  return alsoFor([], (await findCreationRule(path, readOptionalFile)) ?? { recipients: [await ownRecipient(host)] });
}

/** A new `.sops.yaml` would hide one in a folder above. */
function nearestRules(folder: string): string | undefined {
  if (existsSync(join(folder, RULES_FILE))) return join(folder, RULES_FILE);
  return dirname(folder) === folder ? undefined : nearestRules(dirname(folder));
}

/** The keys of a rule, for a place after four characters. */
function keyLines(keys: SopsRecipients): string {
  return stringify(asKeyRule(keys), { lineWidth: 0 }).trimEnd().replaceAll('\n', '\n    ');
}

function appRule(folder: string, recipients: SopsRecipients): string {
  return [
    `  - path_regex: ${JSON.stringify(`^${folder.replaceAll(/[$()*+.?[\\\]^{|}]/g, String.raw`\$&`)}/`)}`,
    `    ${SECRET_VALUES_RULE.key}: "${SECRET_VALUES_RULE.value}"`,
    `    ${keyLines(recipients)}`,
  ].join('\n');
}

export function rulesText(owners: SopsRecipients, withFlux: SopsRecipients): string {
  return `creation_rules:
  # The Secrets of applications. The last key is that of Flux.
${appRule(KUBERNETES_FOLDER, withFlux)}
  # All other files, such as the Talos secrets. Flux cannot open them.
  - ${keyLines(owners)}
`;
}

/** Ichor takes the `.sops.yaml` that is nearest to a file, so new Secrets get Flux' key although the user's own rules lack it. */
function folderRulesText(withFlux: SopsRecipients): string {
  return `creation_rules:
  # The Secrets of applications. The last key is that of Flux.
  - ${SECRET_VALUES_RULE.key}: "${SECRET_VALUES_RULE.value}"
    ${keyLines(withFlux)}
`;
}

/** Renovate reads only the first of these that exists, and `renovate.json` would hide the others. */
const RENOVATE_FILES = [
  ...['renovate', '.github/renovate', '.gitlab/renovate', '.renovaterc'].flatMap((name) =>
    ['json', 'jsonc', 'json5'].map((ending) => `${name}.${ending}`),
  ),
  '.renovaterc',
];

/** By default, Renovate looks for images and Flux' objects in no folder of ours. */
function renovateText(): string {
  const manager = { managerFilePatterns: [String.raw`/(^|/)${KUBERNETES_FOLDER}/.+\.ya?ml$/`] };
  return `${JSON.stringify({ ...renovateConfig(), flux: manager, kubernetes: manager }, undefined, 2)}\n`;
}
