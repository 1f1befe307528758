/** Reads the URL of a Git repository as a person copies it from the server's page, for `init` and for the cluster file. */
import { isToken } from '../base/credential.ts';
import { IchorError } from '../base/errors.ts';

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
const CLONE_URL = 'Copy the URL that the server offers for cloning.';
const MAX_LENGTH = 2048;
/** On these servers, a repository's path is exactly OWNER/NAME. */
const FLAT_HOSTS = new Set(['github.com', 'bitbucket.org', 'codeberg.org']);
/** The pages of GitLab, of Gitea and Forgejo, and of Bitbucket Data Center. */
const PAGE = /\/-\/|\/[^/]+\/src\/(?:branch|commit|tag)\/|^projects\/[^/]+\/repos\/[^/]+\/browse\b/;

export function tokenInUrl(): IchorError {
  return new IchorError('invalid-input', 'the URL of the repository contains a password or a token', {
    hint: 'Remove it. Ichor asks for the token, or reads it from --token-file.',
  });
}

/** Reads what a person has pasted, and refuses what Flux could not clone. No error quotes the text, which may contain a token. */
export function parseRepositoryUrl(pasted: string): RepositoryUrl {
  if (pasted.length > MAX_LENGTH) throw notUrl(`it has more than ${MAX_LENGTH} characters`);

  const text = pasted
    .trim()
    .replace(/^git clone\s+/, '')
    .replace(/^["'<](.*)["'>]$/, '$1')
    .replace(/^(https?:\/\/[^/]+\/[^?#]*)[?#].*/i, '$1');
  const repository = repositoryAt(text);
  if (repository === undefined) throw notUrl(whyNoUrl(text));

  const { username } = repository;
  // Servers also take a token in place of the user's name. Those of Azure DevOps have no fixed form.
  if (urlOf(text)?.password || isToken(username) || /^[A-Za-z\d]{32,}$/.test(username)) throw tokenInUrl();

  const problem = repositoryUrlProblem(text);
  if (problem !== undefined) throw new IchorError('invalid-input', problem.message, { hint: problem.hint });

  return repository;
}

function notUrl(why: string): IchorError {
  return new IchorError('invalid-input', `that is not the URL of a Git repository: ${why}`, { hint: FORMS });
}

function whyNoUrl(text: string): string {
  if (!text.includes('://')) return 'it begins with neither a protocol nor USER@HOST:';
  if (!/^(?:https?|ssh):/i.test(text)) return 'Flux does not support its protocol';
  return /^ssh:\/\/(?:[^/]*@)?[\w.-]+:\D/.test(text)
    ? 'after ssh://, a slash must come before the path, not a colon'
    : 'its login, host or port is malformed';
}

export interface RepositoryProblem {
  readonly message: string;
  readonly hint: string;
  /** Absent if an unusual setup could work all the same. */
  readonly isCertain?: true;
}

/** Why a cluster could not clone the URL as it is written. Undefined also for a form that this reader does not know. */
export function repositoryUrlProblem(text: string): RepositoryProblem | undefined {
  const repository = repositoryAt(text);
  if (repository === undefined) return undefined;

  const { host, path } = repository;
  const parts = path.split('/').length;
  const isPublic = FLAT_HOSTS.has(host) || host === 'gitlab.com';
  const certainty = isPublic ? { isCertain: true as const } : {};
  if (path === '' || (isPublic && parts < 2))
    return { message: `the URL specifies no repository on ${host}`, hint: CLONE_URL, ...certainty };
  if (/[?#]/.test(text) || PAGE.test(path) || (FLAT_HOSTS.has(host) && parts > 2))
    return { message: 'the URL points to a page in the repository', hint: CLONE_URL, ...certainty };
  if (/^(?:localhost|127\.[\d.]+|\[::1\])$/.test(host))
    return {
      message: `in the cluster, ${host} is the pod that fetches, and not this computer`,
      hint: 'Use an address or a name at which the nodes reach the Git server.',
    };

  const [, port] = /^[\w.-]+@[\w.-]+:(\d{2,5})\/[^/]+\/[^/]/.exec(text) ?? [];
  if (port !== undefined && !isPublic)
    return {
      message: `Git reads ${port} in this form of URL as a directory, and not as a port`,
      hint: `Write ssh://USER@${host}:${port}/PATH for a port, or ssh://USER@${host}/${port}/PATH for a directory.`,
    };

  return text === text.trim() ? undefined : { message: 'the URL begins or ends with white space', hint: 'Remove it.' };
}

/** Splits an SSH or HTTP URL, without judging it. */
export function repositoryAt(text: string): RepositoryUrl | undefined {
  const parsed = text.length > MAX_LENGTH ? undefined : urlOf(text);
  const protocol = (['ssh', 'https', 'http'] as const).find((one) => `${one}:` === parsed?.protocol);
  if (parsed === undefined || protocol === undefined || !/^[\w[][\w.:\]-]*$/.test(parsed.hostname)) return undefined;

  const { hostname: host, port } = parsed;
  const path = pathOf(parsed);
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
    belowHome: protocol === 'ssh' && isRelative && !isOfForge ? text.trim() : undefined,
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
