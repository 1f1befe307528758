/** Builds the `repo` and `credentials` keys of a GitOps tool. */
import { unescape } from 'node:querystring';
import type { Fields } from '../../../base/record.ts';
import { importedSecret } from './reading.ts';

type Login = { readonly [key in 'username' | 'password' | 'sshKey' | 'knownHosts']?: string | undefined };

/** Moves a login from an HTTP URL into `credentials`. A user name without a password may be a token, so it is treated as a token. */
export function repositoryKeys(url: string, login: Login): Fields {
  const [, scheme, user, word, rest] = /^(https?:\/\/)(?:([^/:]*)(?::([^/]*))?@)?(.*)$/.exec(url) ?? [];
  if (scheme === undefined)
    return {
      repo: url,
      credentials: login.sshKey && {
        sshKey: importedSecret('GIT_SSH_KEY', login.sshKey),
        knownHosts: login.knownHosts?.trim() || undefined,
      },
    };

  const given = login.password || (word === 'x-oauth-basic' ? '' : unescape(word ?? ''));
  const name = login.username || unescape(user ?? '');
  const password = importedSecret('GIT_PASSWORD', given || name);
  return { repo: `${scheme}${rest}`, credentials: password && { username: (given && name) || 'git', password } };
}
