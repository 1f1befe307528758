/** Reads a running Flux as the value of `gitops.flux`. */
import { fieldsOf, type Fields } from '../../../base/record.ts';
import { listInAnyVersion, resolveFluxReference } from '../../../kubernetes/installations.ts';
import { titleOf } from '../../../kubernetes/kinds/fields.ts';
import { GIT_REPOSITORIES, KUSTOMIZATIONS, type FluxSource } from '../../../kubernetes/kinds/flux.ts';
import type { LiveObject } from '../../../kubernetes/port.ts';
import { repositoryKeys } from './git-login.ts';
import { importedSecret, readData, type AddonReading } from './reading.ts';

const NAME = 'flux-system';
/** Kustomization and GitRepository fields that are safe to import: the cluster file supports them, or they do not affect syncing. */
const IMPORTABLE_FIELDS = new Set([
  'path',
  'sourceRef',
  'decryption',
  'url',
  'ref',
  'secretRef',
  'provider',
  'interval',
  'retryInterval',
  'timeout',
  'wait',
]);
const LOGIN_KEYS = new Set(['username', 'password', 'identity', 'identity.pub', 'known_hosts']);

export async function readFlux(reading: AddonReading, controller: LiveObject): Promise<Fields> {
  const { note } = reading;
  const { labels = {}, namespace } = controller.metadata;
  const version = /^v?(2\.\d+\.\d+)/.exec(labels['app.kubernetes.io/version'] ?? '')?.[1];
  if (version === undefined)
    note('lost', 'the version of Flux', 'its controllers have no version label. Set `version`');

  if (namespace !== NAME || /helm|operator/i.test(labels['app.kubernetes.io/managed-by'] ?? ''))
    note(
      'changed',
      'Flux',
      `a rebuild installs Flux's published manifest in ${NAME}, without the settings of your chart or operator`,
    );

  const roots = reading.installations.map(({ object }) => object).filter(({ kind }) => kind === 'Kustomization');
  const root = roots.length === 1 ? roots[0] : roots.find(({ metadata }) => metadata.name === NAME);
  if (root === undefined && roots.length > 0)
    note('lost', 'the repository', 'several Kustomizations could be the root. Set `repo` and `path`');

  return {
    version,
    ...(root && (await readSync(reading, root))),
    ageKey: importedSecret('FLUX_AGE_KEY', await readAgeKey(reading, root, controller)),
  };
}

async function readSync(reading: AddonReading, root: LiveObject): Promise<Fields> {
  const { note, list } = reading;
  const { sourceRef, path } = KUSTOMIZATIONS.parse(root).spec;
  const source = resolveFluxReference(sourceRef, root, await list('source.toolkit.fluxcd.io', 'gitrepositories'));
  const repository = source && GIT_REPOSITORIES.parse(source).spec;
  const revision = repository && branchOf(repository.ref);
  if (source === undefined || revision === undefined) {
    note(
      'lost',
      titleOf(root),
      'the cluster file can only follow a branch of a Git repository, and this source is not a branch',
    );
    return {};
  }

  const secret = repository?.secretRef.name;
  const data = await readData(reading, 'secrets', source, secret);
  const others = Object.keys(data).filter((key) => !LOGIN_KEYS.has(key) || (key === 'password' && 'identity' in data));

  if (others.length > 0)
    note(
      'lost',
      `${others.join(', ')} of the Secret ${secret}`,
      '`credentials` takes only a password or an SSH key. Set one before a rebuild',
    );

  noteOtherSecret(reading, secret, NAME);
  for (const object of [source, root]) {
    const lost = Object.entries(fieldsOf(object['spec'])).flatMap(([key, value]) =>
      IMPORTABLE_FIELDS.has(key) || value === false ? [] : key,
    );

    if (lost.length > 0)
      note(
        'lost',
        `${lost.join(', ')} of ${titleOf(object)}`,
        'a rebuild restores these fields only if the object is in Git',
      );

    if (object.metadata.name !== NAME) note('changed', titleOf(object), `a rebuild renames it to ${NAME}`);
  }

  const login = { ...data, sshKey: data['identity'], knownHosts: data['known_hosts'] };
  return {
    ...repositoryKeys(repository?.url ?? '', login),
    path: path?.replace(/^\.\//, '') || undefined,
    revision,
  };
}

/** In Flux, commit, name, semver and tag take precedence over the branch. The default branch is master. */
function branchOf({ commit, name, semver, tag, branch }: FluxSource['spec']['ref']): string | undefined {
  if (commit) return undefined;
  if (name) return /^refs\/heads\/(.+)/.exec(name)?.[1];
  return semver || tag ? undefined : branch || 'master';
}

/** Reads Flux's age keys. Checks every Kustomization, because often only the root's children use decryption. The Secret defaults to `sops-age`. */
async function readAgeKey(
  reading: AddonReading,
  root: LiveObject | undefined,
  controller: LiveObject,
): Promise<string> {
  const all = [root && KUSTOMIZATIONS.parse(root), ...(await listInAnyVersion(reading.list, KUSTOMIZATIONS))];
  const [name = 'sops-age', ...more] = new Set(all.flatMap((one) => one?.spec.decryption.secretRef.name ?? []));
  const entries = Object.entries(await readData(reading, 'secrets', root ?? controller, name));
  const keys = entries.filter(([key]) => key.endsWith('.agekey'));
  const lost = [...(keys.length < entries.length ? [name] : []), ...more];

  if (lost.length > 0)
    reading.note(
      'lost',
      `decryption keys in ${lost.join(', ')}`,
      'a cluster file supports age keys from only one Secret. List these Secrets under `keep.secrets`',
      'Kubernetes',
    );

  if (keys.length > 0) noteOtherSecret(reading, name, 'sops-age');
  return keys.map(([, value]) => value).join('\n');
}

function noteOtherSecret({ note }: AddonReading, name: string | undefined, own: string): void {
  if (name !== undefined && name !== own)
    note(
      'changed',
      `the Secret ${name}`,
      `a rebuild renames it to ${own}. If Git refers to the old name, list that Secret under \`keep.secrets\``,
    );
}
