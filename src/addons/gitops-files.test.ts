import { execFileSync } from 'node:child_process';
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { loadSound, SOUND } from '../../test/support/cluster-file.ts';
import { addonFiles } from './gitops-files.ts';
import { recipesOf } from './recipes.ts';

let folder = '';

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'ichor-gitops-'));
  mkdirSync(join(folder, 'bin'));

  // The fake kubectl and helm log their calls. `get` finds a Secret once an earlier call has created it.
  const program = `#!/bin/sh\n[ "$1" = get ] && exec grep -q "create secret generic $3" "${folder}/calls"\necho "$(basename "$0") $*" >> "${folder}/calls"\n`;
  for (const name of ['kubectl', 'helm']) {
    writeFileSync(join(folder, 'bin', name), program);
    chmodSync(join(folder, 'bin', name), 0o755);
  }

  writeFileSync(join(folder, 'calls'), '');
});

afterEach(() => rmSync(folder, { recursive: true }));

async function write(gitops: string): Promise<void> {
  const [recipe] = recipesOf(await loadSound({ 'cluster.yaml': `${SOUND}gitops: ${gitops}\n`, 'flux.yaml': '' }));
  if (recipe === undefined) throw new Error('no GitOps tool');
  for (const { name, text } of addonFiles(recipe, (place) => `../${place}`)) writeFileSync(join(folder, name), text);
}

/** Runs the script from a different folder, and returns the kubectl and helm calls that it made. */
function run(env: Readonly<Record<string, string>>): readonly string[] {
  writeFileSync(join(folder, 'last'), readFileSync(join(folder, 'calls')));
  execFileSync('sh', [join(folder, 'install.sh')], {
    cwd: tmpdir(),
    env: { ...env, PATH: `${join(folder, 'bin')}:${process.env['PATH']}` },
    stdio: 'pipe',
  });

  return readFileSync(join(folder, 'calls'), 'utf8')
    .slice(readFileSync(join(folder, 'last')).length)
    .trim()
    .split('\n');
}

const REPOSITORY = 'repo: https://git.example/ops, credentials: { username: "a b", password: { env: TOKEN } }';

test('rerunning the script applies a changed secret and keeps the generated password', async () => {
  await write(`{ argocd: { ${REPOSITORY} } }`);

  const made = (calls: readonly string[]): readonly string[] =>
    calls.flatMap((call) => /create secret generic (\S+)/.exec(call)?.[1] ?? []).toSorted();
  const first = run({ REPOSITORY_PASSWORD: 'one' });
  const second = run({ REPOSITORY_PASSWORD: 'two' });

  expect(made(first)).toEqual(['argocd-redis', 'repository']);
  expect(made(second)).toEqual(['repository']);
  expect(second.join('\n')).toContain('--from-literal=username=a b --from-literal=password=two');
  expect(second.some((call) => call.startsWith('helm upgrade --install argocd'))).toBe(true);
});

test("Argo CD's manifest is applied to the argocd namespace, along with Ichor's settings", async () => {
  await write('{ argocd: { manifests: [flux.yaml] } }');

  expect(run({})).toEqual([
    'kubectl apply --server-side -f namespace.yaml',
    'kubectl apply --server-side --field-manager ichor --namespace argocd -f settings.yaml',
    'kubectl apply --server-side --namespace argocd -f ../flux.yaml',
    expect.stringContaining('kubectl create secret generic argocd-redis --namespace argocd'),
    'kubectl apply --server-side -f sync.yaml',
  ]);
});

test('if a secret is missing, the script stops before it changes anything', async () => {
  await write(`{ flux: { ${REPOSITORY}, manifests: [flux.yaml] } }`);

  expect(() => run({})).toThrow('FLUX_SYSTEM_PASSWORD');
  expect(readFileSync(join(folder, 'calls'), 'utf8')).toBe('');
  expect(run({ FLUX_SYSTEM_PASSWORD: 'one' })[0]).toBe('kubectl apply --server-side -f ../flux.yaml');
});

test.each([
  ['its chart', '', 'values.yaml'],
  ['its manifest', 'manifests: [flux.yaml], ', 'settings.yaml'],
])(
  'Argo CD installed from %s uses the pull secret, and the cluster Secret gets the annotations',
  async (_, source, file) => {
    const login = '{ registry: ghcr.io, username: me, password: { env: GHCR } }';
    await write(`{ argocd: { ${source}pullSecrets: { ghcr: ${login} }, annotations: { addons_repo_url: x } } }`);

    expect(run({ GHCR_PASSWORD: 'one' }).join('\n')).toContain(
      'create secret docker-registry ghcr --namespace argocd --docker-server=ghcr.io --docker-username=me --docker-password=one',
    );
    expect(readFileSync(join(folder, file), 'utf8')).toMatch(/imagePullSecrets:\s+- name: ghcr/);
    expect(readFileSync(join(folder, 'sync.yaml'), 'utf8')).toMatch(/annotations:\s+addons_repo_url: x/);
  },
);
