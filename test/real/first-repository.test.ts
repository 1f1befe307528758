/** The repository that `init` writes, in the hands of the real sops, kubectl and OpenSSH. */
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { generateDeployKey } from '../../src/app/first-repository/ssh-keys.ts';
import { systemRandom } from '../../src/base/system.ts';
import { CommandFolder } from '../support/cli-in-process.ts';
import { hasPrograms } from '../support/needs.ts';
import { real } from '../support/real.ts';

const sops = real('sops');
const kubectl = real('kubectl');
const hasSsh = hasPrograms('ssh-keygen');
const folder = new CommandFolder();
const APP_SECRET = 'kubernetes/apps/hello/secret.sops.yaml';
let said = '';

function run(program: string | undefined, words: string, env: object = { HOME: folder.path() }): string {
  const options = { cwd: folder.path(), encoding: 'utf8', stdio: 'pipe' } as const;
  return execFileSync(program ?? '', words.split(' '), { ...options, env: { PATH: process.env['PATH'], ...env } });
}

beforeAll(async () => {
  writeFileSync(folder.path('hosts'), `[git.example]:2222 ${generateDeployKey(systemRandom, 'host').publicKey}\n`);
  const flags = '--known-hosts hosts --cni cilium --load-balancer-range 192.168.1.200-192.168.1.210';
  const { code, stdout, stderr } = await folder.run(`init --repo ssh://git.example:2222/ops ${flags}`.split(' '));
  if (code !== 0) throw new Error(stderr);
  said = stdout;
});
afterAll(() => folder.remove());

test.skipIf(sops === undefined)("sops opens all with the user's key, and only kubernetes/ with that of Flux", () => {
  const flux = { HOME: folder.path('nobody'), SOPS_AGE_KEY: parse(run(sops, 'decrypt flux.sops.yaml')).ageKey };
  for (const file of ['kubernetes/new.yaml', 'other.yaml']) {
    writeFileSync(folder.path(file), 'kind: Secret\nstringData: { a: b }\n');
    run(sops, `encrypt --in-place ${file}`);
  }

  for (const file of [APP_SECRET, 'kubernetes/new.yaml'])
    expect(run(sops, `decrypt ${file}`, flux)).toBe(run(sops, `decrypt ${file}`));
  for (const file of ['flux.sops.yaml', 'other.yaml'])
    expect(() => run(sops, `decrypt ${file}`, flux)).toThrow('Failed to get the data key');
});

test.skipIf(sops === undefined || !hasSsh)(
  'OpenSSH reads the deploy key, and has the same fingerprint for the host',
  () => {
    writeFileSync(folder.path('key'), parse(run(sops, 'decrypt flux.sops.yaml')).sshKey, { mode: 0o600 });

    expect(run('ssh-keygen', '-y -f key')).toBe(readFileSync(folder.path('flux-deploy-key.pub'), 'utf8'));
    run('ssh-keygen', '-Y sign -n test -f key hosts');
    const signed = `ssh-keygen -Y check-novalidate -n test -s hosts.sig <hosts`;
    expect(execFileSync('sh', ['-c', signed], { cwd: folder.path(), encoding: 'utf8' })).toContain('Good');
    expect(said).toContain(`ssh-ed25519 ${run('ssh-keygen', '-l -f hosts').split(' ')[1]}\n`);
  },
);

test.skipIf(kubectl === undefined)('Kustomize builds each folder, and an edit of the page changes the pod', () => {
  const build = (path: string) => parseAllDocuments(run(kubectl, `kustomize ${path}`)).map((one) => one.toJS());
  const mounted = (): string => {
    const objects = build('kubernetes/apps/hello');
    const named = (kind: string) => objects.find((one) => one.kind === kind);
    expect(named('Deployment').spec.template.spec.volumes[0].configMap.name).toBe(named('ConfigMap').metadata.name);
    return named('ConfigMap').metadata.name;
  };
  const before = mounted();

  writeFileSync(folder.path('kubernetes/apps/hello/index.html'), 'changed');

  expect(mounted()).not.toBe(before);
  expect(build('kubernetes/flux')).toMatchObject([{ spec: { path: './kubernetes/apps', prune: true } }]);
  expect(new Set(build('kubernetes/apps').map(({ spec }) => spec.path))).toEqual(
    new Set(['./kubernetes/apps/hello', './kubernetes/apps/load-balancers']),
  );
  expect(new Set(build('kubernetes/apps/hello').map(({ kind }) => kind))).toEqual(
    new Set(['Namespace', 'ConfigMap', 'Secret', 'Service', 'Deployment']),
  );
});

test.skipIf(sops === undefined || kubectl === undefined)(
  'the Secret still opens after Kustomize, as Flux needs',
  () => {
    const built = run(kubectl, 'kustomize kubernetes/apps/hello').split('\n---\n');
    writeFileSync(folder.path('built.yaml'), built.find((text) => /^kind: Secret$/m.test(text)) ?? '');

    // Kustomize sorts the keys, so Flux does not verify the MAC either.
    expect(parse(run(sops, 'decrypt --ignore-mac built.yaml'))).toEqual(parse(run(sops, `decrypt ${APP_SECRET}`)));
  },
);
