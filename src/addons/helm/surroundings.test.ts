import { mkdirSync, writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { CommandFolder } from '../../../test/support/cli-in-process.ts';
import { createHelm } from './program.ts';

const REMOTE = { chart: 'web', repository: 'https://charts.example' };
const REFUSAL = 'echo "Error: failed to fetch https://charts.example/web.tgz : 401 Unauthorized" >&2; exit 1';

/** Runs `script` in place of Helm, in a project with the folder `web` and the file `tool`. Its PATH is relative. */
function template(place: { chart: string; repository?: string }, script: string): Promise<string> {
  const folder = new CommandFolder();
  onTestFinished(() => folder.remove());
  for (const name of ['bin', 'web']) mkdirSync(folder.path(name));
  writeFileSync(folder.path('tool'), '');
  writeFileSync(folder.path('bin', 'helm'), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  const helm = createHelm({ env: { PATH: 'bin' }, folder: folder.path(), accessTo: () => expect.unreachable() });
  const source = { kind: 'chart', release: 'web', namespace: 'default', values: {}, ...place } as const;

  return helm({ args: ['template', 'web', place.chart], source }, undefined, new AbortController().signal);
}

test.each([
  [REMOTE, 'no path, own list'],
  [{ ...REMOTE, chart: 'tool' }, 'no path, own list'],
  [{ chart: './web' }, 'path,'],
])('for %j, Helm sees: %s', async (place, seen) => {
  const script = '[ -e "$3" ] || printf "no "; printf "path,${HELM_REPOSITORY_CONFIG:+ own list}"';

  expect(await template(place, script)).toBe(seen);
});

test("the user's list serves a chart that needs its login, and hides no refusal", async () => {
  const withoutList = `[ -z "$HELM_REPOSITORY_CONFIG" ] || { ${REFUSAL}; }`;

  expect(await template(REMOTE, `${withoutList}; printf chart`)).toBe('chart');
  await expect(template(REMOTE, `${withoutList}; echo "no cached repo found" >&2; exit 1`)).rejects.toThrow('401');
});

const IN_REGISTRY = { chart: 'oci://registry.example/web' };

test.each([
  'GET https://registry.example/v2/web/manifests/1: response status code 403: denied',
  'failed to authorize: failed to fetch oauth token: unexpected status: 401 Unauthorized',
  'error getting credentials - err: exec: docker-credential-desktop: executable file not found',
])('a public chart is fetched without the stored logins after: %s', async (error) => {
  const refusal = `{ echo "Error: ${error}" >&2; exit 1; }`;
  const isAnonymous = '[ -f "$DOCKER_CONFIG/config.json" ] && [ -f "$HELM_REGISTRY_CONFIG" ]';

  expect(await template(IN_REGISTRY, `${isAnonymous} || ${refusal}; printf chart`)).toBe('chart');
  expect(await template(IN_REGISTRY, `${isAnonymous} && ${refusal}; printf private`)).toBe('private');
  await expect(template(IN_REGISTRY, refusal)).rejects.toThrow('stored logins');
});
