/** Reads a running Argo CD as the value of `gitops.argocd`. */
import type { Fields } from '../../../base/record.ts';
import { ownerOf } from '../../../kubernetes/addons/owner.ts';
import { APPLICATIONS, sourcesIn } from '../../../kubernetes/kinds/argocd.ts';
import { decodedData, SECRETS, type Secret } from '../../../kubernetes/kinds/config.ts';
import { titleOf } from '../../../kubernetes/kinds/fields.ts';
import { listKind } from '../../../kubernetes/kinds/kind.ts';
import type { LiveObject } from '../../../kubernetes/port.ts';
import { leavesOf } from '../../../spec/lint/values-problem.ts';
import { listAt, mapAt } from '../../../talos/effective/accessors.ts';
import { repositoryKeys } from './git-login.ts';
import { publicValues, withoutValues } from './public-values.ts';
import { imageVersion, readData, type AddonReading } from './reading.ts';
import { mirrorKeys, noteRenamedRelease, readRunningChart } from './running-chart.ts';
import { releaseNameOf } from '../../../kubernetes/addons/observe.ts';
import { helmReleaseName } from '../../../spec/schema/document.ts';

const SECRET_TYPE = 'argocd.argoproj.io/secret-type';
const IMPORTABLE_FIELDS = new Set(['repoURL', 'path', 'targetRevision', 'directory.recurse']);
const LOGIN_KEYS = new Set(['type', 'name', 'project', 'url', 'username', 'password', 'sshPrivateKey']);

export async function readArgoCd(reading: AddonReading, controller: LiveObject): Promise<Fields> {
  const { server, signal, note } = reading;
  const { namespace = 'argocd' } = controller.metadata;
  const typed = (type: string) =>
    listKind(server, SECRETS, { signal }, { namespace, labelSelector: `${SECRET_TYPE}=${type}` });
  const [repositories, templates, clusters] = await Promise.all([
    typed('repository'),
    typed('repo-creds'),
    typed('cluster'),
  ]);
  const local = clusters.find((secret) => decodedData(secret)['server'] === 'https://kubernetes.default.svc');
  const root = rootApplication(reading);
  const login = root && loginFor(repositoryOf(root), repositories, templates);
  const others = [...repositories, ...templates, ...clusters].filter(
    (secret) => secret !== local && (secret !== login || templates.includes(secret)),
  );

  if (others.length > 0)
    note(
      'check',
      others.map(titleOf).join(', '),
      'the cluster file has only the credentials of the root repository. List these Secrets under `keep.secrets` unless they are in Git',
    );

  const marks = (kind: 'labels' | 'annotations') =>
    publicValues(
      reading,
      withoutValues(local?.metadata[kind] ?? {}, (name) =>
        /^[^/]*(argoproj\.io|kubernetes\.io|helm\.sh|ichor[^/]*)\//.test(name),
      )[0],
    );

  return {
    ...(root && (await readSync(reading, { root, login, controller }))),
    ...(await readSource(reading, controller)),
    labels: marks('labels'),
    annotations: marks('annotations'),
  };
}

async function readSource(reading: AddonReading, controller: LiveObject): Promise<Fields> {
  const chart = await readRunningChart(reading, controller, 'argo-cd');
  const version = chart?.version ?? /^argo-cd-(\d[^_]*)/.exec(controller.metadata.labels?.['helm.sh/chart'] ?? '')?.[1];
  const name = chart?.release ?? releaseNameOf(controller) ?? 'argocd';
  const isOfChart = chart !== undefined || version !== undefined;
  const release = isOfChart && name !== 'argocd' ? helmReleaseName.safeParse(name).data : undefined;
  noteRenamedRelease(reading, controller, name, `argocd/${release ?? 'argocd'}`);

  if (chart === undefined)
    reading.note(
      'lost',
      'the settings of Argo CD',
      'there is no Helm release to read them from. Specify your own `values` or `manifests`',
    );

  const running = imageVersion(controller);
  if (chart === undefined && version === undefined && running !== undefined)
    return {
      version: running,
      manifests: ['https://raw.githubusercontent.com/argoproj/argo-cd/vVERSION/manifests/install.yaml'],
    };

  if (version === undefined)
    reading.note('lost', 'the version of Argo CD', 'the cluster does not record it. Set `version`');

  return {
    version,
    release,
    ...mirrorKeys(chart?.location, 'https://argoproj.github.io/argo-helm'),
    values: chart && publicValues(reading, chart.values, chart.secrets),
  };
}

/** Finds the root: the single Application that nothing else deploys. If there are several, exactly one must deploy other Applications. */
function rootApplication({ installations, note }: AddonReading): LiveObject | undefined {
  const all = installations.filter(({ object }) => object.kind.startsWith('Application'));
  const roots = all
    .filter(({ sync }) => sync !== undefined)
    .map(({ object }) => object)
    .filter(isLocal);
  const parents = roots.filter((root) =>
    APPLICATIONS.parse(root).status.resources.some(({ kind }) => /^Application(Set)?$/.test(kind)),
  );
  const [root] = [roots, parents].find(({ length }) => length === 1) ?? [];

  if (root === undefined && all.length > 0)
    note(
      'lost',
      'the repository',
      'Ichor could not identify a single root Application that syncs one Git directory. Set `repo` and `path`',
    );

  return root;
}

function isLocal(application: LiveObject): boolean {
  const { server, name } = APPLICATIONS.parse(application).spec.destination;
  return server === 'https://kubernetes.default.svc' || name === 'in-cluster';
}

function repositoryOf(application: LiveObject): string {
  return sourcesIn(APPLICATIONS.parse(application).spec)[0]?.repoURL ?? '';
}

/** The source with all its settings, so that the report can name those that the import loses. */
function wholeSource(application: LiveObject): Fields {
  return mapAt(listAt(application, 'spec', 'sources')[0] ?? mapAt(application, 'spec', 'source'));
}

/** As in Argo CD, the repository's own login wins over the template with the longest matching URL. */
function loginFor(repo: string, repositories: readonly Secret[], templates: readonly Secret[]): Secret | undefined {
  const plain = (url = ''): string =>
    url
      .trim()
      .toLowerCase()
      .replace(/(\.git)?\/*$/, '');
  const urlOf = (secret: Secret): string => plain(decodedData(secret)['url']);
  const fitting = [
    ...repositories.filter((secret) => urlOf(secret) === plain(repo)),
    ...templates
      .filter((secret) => plain(repo).startsWith(urlOf(secret)))
      .toSorted((one, other) => urlOf(other).length - urlOf(one).length),
  ];

  return fitting.find((secret) => Object.keys(secret.data).some((key) => /password|Key$/.test(key))) ?? fitting[0];
}

interface Sync {
  readonly root: LiveObject;
  readonly login: Secret | undefined;
  readonly controller: LiveObject;
}

async function readSync(reading: AddonReading, { root, login, controller }: Sync): Promise<Fields> {
  const { note } = reading;
  const [source] = sourcesIn(APPLICATIONS.parse(root).spec);
  const repo = source?.repoURL ?? '';
  const data = login === undefined ? {} : decodedData(login);
  const unread = Object.keys(data).filter((key) => !LOGIN_KEYS.has(key));
  if (login !== undefined && unread.length > 0)
    note('lost', `${unread.join(', ')} of ${titleOf(login)}`, '`credentials` takes only a password or an SSH key');
  const lost = new Set(
    leavesOf(wholeSource(root)).flatMap(([name]) =>
      IMPORTABLE_FIELDS.has(name) ? [] : name.split('.').slice(0, 2).join('.'),
    ),
  );

  if (lost.size > 0)
    note(
      'lost',
      `${[...lost].join(', ')} of ${titleOf(root)}`,
      'the cluster file has no key for this setting, so a rebuild renders the Git directory without it',
    );

  if (ownerOf(root).kind !== 'ichor')
    note(
      'changed',
      titleOf(root),
      'a rebuild recreates this Application as `cluster`, in the project `default`. It then syncs into `argocd` automatically, without pruning',
    );

  const [, host] = /^(?:ssh:\/\/)?(?:[^@/]+@)?([\w.-]+)/.exec(repo) ?? [];
  const { ssh_known_hosts: hosts = '' } = await readData(
    reading,
    'configmaps',
    controller,
    'argocd-ssh-known-hosts-cm',
  );
  const knownHosts = hosts
    .split('\n')
    .filter((line) => line.startsWith('|') || line.split(/[ ,[\]]/).includes(host ?? ' '))
    .join('\n');

  return {
    ...repositoryKeys(repo, { ...data, sshKey: data['sshPrivateKey'], knownHosts }),
    path: source?.path,
    revision: source?.targetRevision || undefined,
    recurse: source?.directory.recurse || undefined,
  };
}
