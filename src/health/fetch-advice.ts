/** Names the key, token or branch to correct when Flux or Argo CD cannot fetch. A waiting run and every view use these words. */
import { basename, dirname, join } from 'node:path';
import { fetchFailureOf } from '../kubernetes/addons/fetch-failure.ts';
import type { FetchAdvice } from '../kubernetes/addons/sync-state.ts';
import type { GitOpsObject } from '../kubernetes/kinds/gitops.ts';
import { describeReference } from '../secrets/reference.ts';
import { FLUX_SECRETS_FILE, gitOpsOf, PUBLIC_KEY_FILE, type RepositoryCredentials } from '../spec/gitops.ts';
import { keyscanArguments } from '../spec/known-hosts.ts';
import type { Cluster, SecretReference } from '../spec/model.ts';
import { isSameRepository, pagesOf, repositoryAt, type RepositoryUrl } from '../spec/repository-url.ts';
import { conditional, type Remedy } from './remedy.ts';

export function fetchAdvice(cluster: Cluster, source: GitOpsObject): FetchAdvice | undefined {
  const failure = fetchFailureOf(source);
  const repository = failure && repositoryAt(failure.url);
  if (failure === undefined || repository === undefined) return undefined;

  const { url, host, protocol } = repository;
  if (failure.cause === 'branch') return { text: `Push the branch to ${url}, or correct the revision to sync.` };

  const { place, credentials: { sshKey, password } = {} } = loginOf(cluster, source, repository);
  if (failure.cause === 'host-key')
    return {
      text: `Run \`ssh-keyscan ${keyscanArguments(repository).join(' ')}\`, verify the keys, and store them as the known hosts in ${place}.`,
    };

  if (protocol === 'ssh') {
    const page = pagesOf(repository).deployKeys;
    const policy = host === 'github.com' ? ' An organisation must allow deploy keys first.' : '';
    return {
      text: `Add ${publicKeyText(sshKey, place)} to ${url} as a deploy key${page ? `, at ${page}` : ''}.${policy}`,
    };
  }

  const origin = password === undefined ? '' : `, from ${describeReference(password)}`;
  const permission = host === 'github.com' ? ' A fine-grained token needs the permission "Contents: read".' : '';

  return {
    text: `Check that ${url} exists. Put a valid token with read access into ${place}${origin}.${permission}`,
    store: password?.kind === 'sops' ? { file: password.path, key: password.key } : undefined,
  };
}

export function fetchRemedy({ text: prose, store }: FetchAdvice): Exclude<Remedy, string> {
  if (store === undefined) return [prose];
  return [
    `${prose} `,
    conditional('ichor secrets set', store.file, store.key),
    ' stores a new one from standard input.',
  ];
}

interface Login {
  readonly place: string;
  /** Present if the cluster file supplies the login. */
  readonly credentials?: RepositoryCredentials;
}

function loginOf(cluster: Cluster, source: GitOpsObject, repository: RepositoryUrl): Login {
  const tool = source.kind.startsWith('Application') ? 'argocd' : 'flux';
  const wants = gitOpsOf(cluster)[tool];
  const place = `\`gitops.${tool}.credentials\``;
  const secret = source.kind === 'GitRepository' ? source.spec.secretRef.name : undefined;
  const isOfFile = isSameRepository(repository, wants?.repo ?? '');
  if (isOfFile && wants?.credentials !== undefined && (tool === 'argocd' || secret === 'flux-system'))
    return { place, credentials: wants.credentials };
  if (secret !== undefined) return { place: `the Secret ${source.metadata.namespace}/${secret}` };
  if (isOfFile && cluster.bootstrap === undefined && wants?.credentials === undefined) return { place };

  return { place: tool === 'flux' ? 'a Secret that its `spec.secretRef` refers to' : "Argo CD's repository settings" };
}

function publicKeyText(key: SecretReference | undefined, place: string): string {
  if (key?.kind === 'sops' && basename(key.path) === FLUX_SECRETS_FILE)
    return `the key in ${join(dirname(key.path), PUBLIC_KEY_FILE)}`;
  return `the public half of the key in ${place}${key === undefined ? '' : `, from ${describeReference(key)},`}`;
}
