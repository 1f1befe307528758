import { expect, test } from 'vitest';
import { parseRepositoryUrl, repositoryUrlProblem } from './repository-url.ts';

const OPS = 'https://github.com/me/ops';

test.each([
  [`${OPS}?tab=readme-ov-file`, OPS],
  [`${OPS}/#readme`, OPS],
  [` "${OPS}"\r\n`, OPS],
  [`git clone ${OPS}.git`, `${OPS}.git`],
  ['https://gitlab.com/a/b/ops?ref_type=heads', 'https://gitlab.com/a/b/ops'],
  ['https://me@dev.azure.com/me/home/_git/ops', 'https://dev.azure.com/me/home/_git/ops'],
  ['https://git.lan/me/src/ops', 'https://git.lan/me/src/ops'],
  ['git@github.com:1234/ops.git', 'ssh://git@github.com/1234/ops.git'],
  ['ssh://git.lan:2222/me/ops.git', 'ssh://git@git.lan:2222/me/ops.git'],
])('%j is read as %s, which a cluster file may have', (pasted, url) => {
  expect(parseRepositoryUrl(pasted).url).toBe(url);
  expect(repositoryUrlProblem(url)).toBeUndefined();
});

test.each([
  ['specifies no repository', 'https://github.com/me?tab=repositories'],
  ['a page', `${OPS}/tree/main`],
  ['a page', 'https://git.lan/me/ops/src/branch/main'],
  ['a page', 'https://bitbucket.org/me/ops/src/main/'],
  ['not this computer', 'http://localhost:3000/me/ops'],
  ['not as a port', 'git@git.lan:2222/me/ops.git'],
  ['not a colon', 'ssh://git@github.com:me/ops.git'],
  ['neither a protocol', 'github.com/me/ops'],
  ['its protocol', 'git://git.lan/ops'],
  ['a password or a token', 'https://me:hunter2@git.lan/ops?a'],
  ['more than 2048', `${OPS}${'s'.repeat(3000)}`],
])('a URL is refused with "%s" (case %#)', (cause, pasted) => {
  expect(() => parseRepositoryUrl(pasted)).toThrow(cause);
});
