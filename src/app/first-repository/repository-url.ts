/** Reads the URL of a Git repository as a person copies it from the server's page. Pure. */
import { IchorError } from '../../base/errors.ts';

export interface RepositoryUrl {
  /** In the form that Flux accepts, without a login for HTTP. */
  readonly url: string;
  readonly protocol: 'ssh' | 'https' | 'http';
  readonly host: string;
  /** Empty for the protocol's default. */
  readonly port: string;
  /** `me/ops`, without `.git`. */
  readonly path: string;
  readonly username: string;
  /** The text as given, if its path may start at a home folder. `url` cannot say that: Flux sends `/~/` unchanged (go-git issue 430). */
  readonly belowHome?: string;
}

const FORMS = 'Write it as git@HOST:PATH, ssh://git@HOST/PATH or https://HOST/PATH.';

/** Servers also take a token in place of the user's name. Those of Gitea, Forgejo and Azure DevOps have no prefix. */
const TOKEN = /^(?:gh[a-z]_|github_pat_|glpat-|gldt-|[A-Za-z\d]{32,}$)/;

export function tokenInUrl(): IchorError {
  return new IchorError('invalid-input', 'the URL of the repository contains a password or a token', {
    hint: 'Remove it. Ichor asks for the token, or reads it from --token-file.',
  });
}

/** No error quotes the text, which may contain a token. */
export function parseRepositoryUrl(text: string): RepositoryUrl {
  const parsed = urlOf(text);
  const protocol = (['ssh', 'https', 'http'] as const).find((one) => `${one}:` === parsed?.protocol);
  if (parsed === undefined || protocol === undefined || !/^[\w[][\w.:\]-]*$/.test(parsed.hostname))
    throw new IchorError('invalid-input', 'that is not the URL of a Git repository', { hint: FORMS });
  if (parsed.password !== '' || TOKEN.test(parsed.username)) throw tokenInUrl();
  const path = pathOf(parsed);
  if (path === '')
    throw new IchorError('invalid-input', `the URL names no repository on ${parsed.hostname}`, { hint: FORMS });
  const { hostname: host, port } = parsed;
  // GitLab's pages are below `/-/`, and a repository on GitHub has two parts.
  if (
    parsed.search !== '' ||
    parsed.hash !== '' ||
    path.includes('/-/') ||
    (host === 'github.com' && path.split('/').length > 2)
  )
    throw new IchorError('invalid-input', 'that is the URL of a page in the repository', {
      hint: 'Copy the URL that the server offers for cloning.',
    });
  const username = parsed.username.replaceAll('%40', '@') || 'git';
  const login = protocol === 'ssh' ? `${parsed.username || 'git'}@` : '';
  const url = `${protocol}://${login}${parsed.host}${parsed.pathname.replace(/\/+$/, '')}`;
  // A forge has a service account and paths with an owner, and takes both forms alike.
  const isOfForge = /^(?:git|forgejo|gogs|org-\d)/.test(username) && path.includes('/') && !path.startsWith('~/');
  const isRelative = /^[\w.-]+@[\w.-]+:[^/]/.test(text.trim()) || path.startsWith('~/');
  return {
    url,
    protocol,
    host,
    port,
    path,
    username,
    ...(protocol === 'ssh' && isRelative && !isOfForge && { belowHome: text.trim() }),
  };
}

/** True if a remote's URL names this repository, by whichever protocol. */
export function isSameRepository({ host, path }: RepositoryUrl, remote: string): boolean {
  const other = urlOf(remote);
  return other?.hostname.toLowerCase() === host.toLowerCase() && pathOf(other).toLowerCase() === path.toLowerCase();
}

function urlOf(text: string): URL | undefined {
  const full = text.trim().replace(/^([\w.-]+@[\w.-]+):\/?/, 'ssh://$1/');
  return URL.canParse(full) ? new URL(full) : undefined;
}

function pathOf({ pathname }: URL): string {
  return pathname.replaceAll(/^\/+|(\.git)?\/*$/g, '');
}

export interface HostPages {
  readonly deployKeys?: string;
  readonly fingerprints?: string;
}

/** Where a well-known server takes a deploy key, and publishes the fingerprints of its host keys. */
export function pagesOf({ host, path }: RepositoryUrl): HostPages {
  if (host === 'github.com')
    return {
      deployKeys: `https://github.com/${path}/settings/keys`,
      fingerprints:
        'https://docs.github.com/en/authentication/keeping-your-account-and-data-secure/githubs-ssh-key-fingerprints',
    };
  if (host === 'gitlab.com')
    return {
      deployKeys: `https://gitlab.com/${path}/-/settings/repository`,
      fingerprints: 'https://gitlab.com/help/instance_configuration',
    };
  return {};
}
