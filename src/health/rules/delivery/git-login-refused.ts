import type { Rule } from '../../rule.ts';
import { thenApply } from '../../remedy.ts';
import { THE_FILE } from '../../file-terms.ts';

export const gitLoginRefused: Rule = {
  id: 'git-login-refused',
  component: 'workloads',
  title: 'The Git server refuses the login',
  why: 'The token is missing, has expired, or may not read the repository. A wrong URL can look the same.',
  remedy: [`Check the URL, and replace the token. If ${THE_FILE} names it`, thenApply(', run '), '.'],
  texts: {
    assumed: [
      'unable to clone … authentication required',
      'unable to list remote … authentication required',
      'GitRepository … authentication required',
    ],
  },
};
