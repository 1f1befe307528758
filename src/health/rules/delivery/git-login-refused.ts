import type { Rule } from '../../rule.ts';
import { thenApply } from '../../remedy.ts';
import { THE_FILE } from '../../file-terms.ts';

export const gitLoginRefused: Rule = {
  id: 'git-login-refused',
  component: 'workloads',
  title: 'The Git server rejects the credentials',
  why: 'The token is missing, has expired, or lacks read access. A wrong URL can look the same.',
  remedy: [`Check the URL, and replace the token. If ${THE_FILE} refers to it`, thenApply(', run '), '.'],
  texts: {
    assumed: [
      'unable to clone … authentication required',
      'unable to list remote … authentication required',
      'GitRepository … authentication required',
    ],
  },
};
