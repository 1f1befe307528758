/** Adds `gitops` to the text of a cluster file. Every other character stays. Pure. */
import { isDeepStrictEqual } from 'node:util';
import { parse, parseDocument, stringify } from 'yaml';
import { IchorError } from '../../base/errors.ts';
import { FLUX_RELEASES, newestFitting } from '../../catalog/addon-releases.ts';
import { RENOVATE_COMMENTS } from '../../spec/renovate.ts';
import { FLUX_SECRETS_FILE } from '../../spec/gitops.ts';
import { FLUX_FOLDER } from './manifests.ts';
import type { Placement } from './placement.ts';
import type { RepositoryUrl } from '../../spec/repository-url.ts';
import type { HostKey } from '../../spec/known-hosts.ts';

export type GitAccess =
  | { readonly kind: 'public' }
  | { readonly kind: 'token'; readonly token: string }
  | { readonly kind: 'ssh'; readonly hostKeys: readonly HostKey[] };

export interface GitOpsSettings extends Placement {
  readonly repository: RepositoryUrl;
  readonly access: GitAccess;
  readonly kubernetes: string;
}

export function withGitOps(text: string, file: string, settings: GitOpsSettings): string {
  const newline = text.includes('\r\n') ? '\r\n' : '\n';
  const block = gitOpsLines(settings);
  const edited = `${text}${text.endsWith('\n') ? '' : newline}${['', ...block, ''].join(newline)}`;
  const document = parseDocument(edited);
  const expected = { ...parseDocument(text).toJS(), ...parse(block.join('\n')) };
  if (document.errors.length === 0 && isDeepStrictEqual(document.toJS(), expected)) return edited;

  throw new IchorError('invalid-input', `Ichor cannot add \`gitops\` at the end of ${file} without changing the rest`, {
    hint: 'Nothing was written. The file must be one YAML map in block style, with its keys at the start of their lines.',
  });
}

function gitOpsLines(settings: GitOpsSettings): readonly string[] {
  const { repository, kubernetes, branch, prefix, checkout } = settings;
  const version = newestFitting(FLUX_RELEASES, kubernetes);
  const lines = [
    ...(version === undefined ? [] : [RENOVATE_COMMENTS.flux, `version: ${version}`]),
    `repo: ${scalar(repository.url)}`,
    `revision: ${scalar(branch)}`,
    `path: ${scalar(`${prefix}${FLUX_FOLDER}`)}`,
    `checkout: ${scalar(checkout)} # your clone`,
    `ageKey: ${reference('ageKey')} # opens only the Secrets of applications`,
    ...credentialLines(settings),
  ];

  return ['gitops:', '  flux:', ...lines.map((line) => `    ${line}`)];
}

function credentialLines({ access, repository }: GitOpsSettings): readonly string[] {
  if (access.kind === 'public') return [];
  const lines =
    access.kind === 'token'
      ? [`username: ${scalar(repository.username)}`, `password: ${reference('token')}`]
      : [`sshKey: ${reference('sshKey')}`, 'knownHosts: |', ...access.hostKeys.map(({ line }) => `  ${line}`)];
  return ['credentials:', ...lines.map((line) => `  ${line}`)];
}

function reference(key: string): string {
  return `{ sops: "${FLUX_SECRETS_FILE}#${key}" }`;
}

function scalar(value: string): string {
  return stringify(value, { lineWidth: 0 }).trim();
}
