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
}

const FORMS = 'Write it as git@HOST:PATH, ssh://git@HOST/PATH or https://HOST/PATH.';

/** No error quotes the text, which may contain a token. */
export function parseRepositoryUrl(text: string): RepositoryUrl {
  const parsed = urlOf(text);
  const protocol = (['ssh', 'https', 'http'] as const).find((one) => `${one}:` === parsed?.protocol);
  if (parsed === undefined || protocol === undefined || !/^[\w[][\w.:\]-]*$/.test(parsed.hostname))
    throw new IchorError('invalid-input', 'that is not the URL of a Git repository', { hint: FORMS });
  // GitHub also takes a token in place of the user's name.
  if (parsed.password !== '' || /^(gh[a-z]_|github_pat_|glpat-)/.test(parsed.username))
    throw new IchorError('invalid-input', 'the URL of the repository contains a password or a token', {
      hint: 'Remove it. Ichor asks for the token, or reads it from --token-file.',
    });
  const path = pathOf(parsed);
  if (path === '' || parsed.search !== '' || parsed.hash !== '')
    throw new IchorError('invalid-input', `the URL names no repository on ${parsed.hostname}`, { hint: FORMS });
  const { hostname: host, port } = parsed;
  // GitLab's pages are below `/-/`, and a repository on GitHub has two parts.
  if (path.includes('/-/') || (host === 'github.com' && path.split('/').length > 2))
    throw new IchorError('invalid-input', 'that is the URL of a page in the repository', {
      hint: 'Copy the URL that the server offers for cloning.',
    });
  const username = parsed.username.replaceAll('%40', '@') || 'git';
  const login = protocol === 'ssh' ? `${parsed.username || 'git'}@` : '';
  const url = `${protocol}://${login}${parsed.host}${parsed.pathname.replace(/\/+$/, '')}`;
  return { url, protocol, host, port, path, username };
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
