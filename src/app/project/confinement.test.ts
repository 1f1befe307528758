import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { silentContext } from '../../../test/support/cli-in-process.ts';
import { fileOf } from '../../../test/support/cluster-shape.ts';
import { merge } from '../../base/merge.ts';
import type { Cluster } from '../../spec/model.ts';
import { addonSources } from '../runs/addon-sources.ts';
import { collectProject } from '../backups/backup-project.ts';
import { loadFile } from './cluster-file.ts';
import type { Confinement } from '../environment/host.ts';
import { EMPTY_KUBERNETES } from '../../../test/support/empty-kubernetes.ts';

const folder = mkdtempSync(join(tmpdir(), 'ichor-confined-'));
const checkout = join(folder, 'checkout');
const outer = join(folder, 'outer');
const OUTER = join(outer, 'x.yaml');
for (const path of [join(checkout, 'prod'), outer]) mkdirSync(path, { recursive: true });
for (const path of [OUTER, join(checkout, 'x.yaml')]) writeFileSync(path, '{}\n');
afterAll(() => rmSync(folder, { recursive: true, force: true }));

function hostOf(confinement: Partial<Confinement> = {}) {
  return { ...silentContext(checkout).context, confinement: { allowsExec: false, paths: [], ...confinement } };
}

async function load(keys: object, confinement?: Partial<Confinement>) {
  writeFileSync(
    join(checkout, 'prod/cluster.yaml'),
    stringify(merge(parse(fileOf({ controlPlanes: 1 })), { ...keys })),
  );
  const { cluster, findings } = await loadFile(hostOf(confinement), 'prod/cluster.yaml');

  return {
    cluster,
    rules: [...new Set(findings.flatMap(({ rule }) => (rule.endsWith('-not-allowed') ? rule : [])))],
    findings,
  };
}

const node = (keys: object) => ({ nodes: { 'cp-1': keys } });
const cni = (keys: object) => ({ network: { cni: keys } });
const argocd = (keys: object) => ({ gitops: { argocd: { repo: 'https://git.example/ops', path: 'apps', ...keys } } });
const vm = (keys: object) =>
  node({ proxmox: { url: 'https://pve.example:8006', node: 'a', vmid: 301, token: { env: 'T' }, ...keys } });

const SECRETS: Record<string, (secret: object) => object> = {
  'a feature': (authKey) => ({ features: { tailscale: { authKey } } }),
  "a node's feature": (authKey) => node({ features: { tailscale: { authKey } } }),
  'a variable': (A) => ({ variables: { A } }),
  'the backups': (accessKeyId) => ({ backup: { to: 's3://b/p', s3: { accessKeyId } } }),
  'a BMC': (credentials) => node({ power: { redfish: { address: '10.0.9.2', credentials } } }),
  Proxmox: (token) => vm({ token }),
  'a repository': (password) => argocd({ credentials: { username: 'u', password } }),
};

const COMMANDS: [string, object][] = [
  ...Object.entries(SECRETS).map(([name, keys]): [string, object] => [
    `a secret of ${name}`,
    keys({ exec: ['./run'] }),
  ]),
  ['a check of a gate', { gates: { a: { command: ['./run'] } } }],
  ['a command before a disruption', { gates: { a: { before: ['./run'] } } }],
  ['a command beside an HTTP check', { gates: { a: { http: 'https://a.example', after: ['./run'] } } }],
  ['a power command', node({ power: { command: { on: ['./run'] } } })],
  [
    "a chart's name that is a flag",
    cni({ chart: { name: '--post-renderer=run', repository: 'https://c.example', release: 'a', version: '1.0.0' } }),
  ],
  ["a plugin of Helm's", { features: { longhorn: { install: { chart: 'git+https://c.example/a' } } } }],
  ["a helper of Git's", argocd({ repo: 'ext::run' })],
];

const PATHS: Record<string, (path: string) => object> = {
  ...Object.fromEntries(
    Object.entries(SECRETS).map(([name, keys]) => [`a secret of ${name}`, (file: string) => keys({ file })]),
  ),
  'a SOPS file': (path) => ({ variables: { A: { sops: `${path}#a` } } }),
  'a patch': (path) => ({ patches: [`@${path}`] }),
  'the bundle': (secrets) => ({ secrets }),
  'kept Secrets': (file) => ({ keep: { secrets: ['a/b'], file } }),
  'a manifest': (path) => cni({ manifests: [path] }),
  'a manifest of some version': (path) => cni({ calico: { manifests: [`${path}VERSION`] } }),
  'a chart': (name) => cni({ chart: { name, release: 'a' } }),
  'a values file': (values) => cni({ cilium: { values } }),
  'a checkout': (path) => argocd({ checkout: path }),
  "a BMC's authority": (ca) => node({ power: { redfish: { address: '10.0.9.2', credentials: { env: 'A' }, ca } } }),
  "Proxmox's authority": (ca) => vm({ ca }),
};

test.each(COMMANDS)('a file from Git with %s loads only with --allow-exec', async (_, keys) => {
  const refused = await load(keys);
  const allowed = await load(keys, { allowsExec: true });

  expect([refused.rules, refused.cluster], JSON.stringify(refused.findings)).toEqual([['exec-not-allowed'], undefined]);
  expect([allowed.rules, allowed.cluster?.name]).toEqual([[], 'home']);
});

test.each(Object.entries(PATHS))(
  'a file from Git may refer to %s only inside its checkout or under --allow-path',
  async (_, keys) => {
    for (const path of ['../../outer/x.yaml', OUTER, `${outer}-2/x.yaml`, `${outer}/../checkout/x.yaml`]) {
      const { rules, cluster, findings } = await load(keys(path), {
        allowsExec: true,
        paths: path === OUTER ? [] : [outer],
      });
      expect([rules, cluster], `${path} ${JSON.stringify(findings)}`).toEqual([['path-not-allowed'], undefined]);
    }

    expect((await load(keys('../x.yaml'))).rules).toEqual([]);
    expect((await load(keys(OUTER), { paths: [outer] })).rules).toEqual([]);
  },
);

test.each([
  ['a base outside its checkout', { extends: '../../outer/x.yaml' }, 'path-not-allowed'],
  ['backups in the checkout', { backup: { to: 'backups' } }, 'path-not-allowed'],
  ['backups in a folder that is not allowed', { backup: { to: outer } }, 'path-not-allowed'],
  ['a repository on this computer', argocd({ repo: `file://${outer}` }), 'path-not-allowed'],
  ["the watcher's age key", { variables: { A: { env: 'SOPS_AGE_KEY' } } }, 'variable-not-allowed'],
  [
    'an `accept` entry for the confinement rule',
    { accept: [{ rule: 'exec-not-allowed', reason: 'a' }], gates: { a: { command: ['a'] } } },
    'exec-not-allowed',
  ],
])('a file from Git with %s is refused', async (_, keys, rule) => {
  expect(await load(keys)).toMatchObject({ rules: [rule], cluster: undefined });
});

test('a file from Git may have an HTTP gate, a secret from the environment and a repository over SSH', async () => {
  const keys = {
    gates: { a: { http: 'https://a.example' } },
    variables: { A: { env: 'A' } },
    ...argocd({ repo: 'git@git.example:ops' }),
  };

  expect(await load(keys)).toMatchObject({ rules: [], cluster: { name: 'home' } });
});

test('the same rules apply to charts and manifests that are not known until run time', async () => {
  const sources = addonSources(hostOf(), (await load({})).cluster as Cluster);
  const order = {
    kind: 'chart',
    chart: './a',
    release: '--post-renderer=run',
    namespace: 'a',
    values: {},
  } as const;
  const { signal } = new AbortController();

  await expect(sources.helm({ args: ['template'], source: order }, EMPTY_KUBERNETES, signal)).rejects.toThrow(
    'would run the Helm flag --post-renderer=run',
  );
  await expect(sources.readFile('prod/../../outer/x.yaml', signal)).rejects.toThrow('outside the repository');
});

test("a backup omits a file outside the checkout that a chart's values refer to", async () => {
  const { cluster } = await load(cni({ cilium: { values: { a: { file: OUTER } } } }));

  expect((await collectProject(hostOf(), cluster as Cluster, true)).files.map(({ path }) => path)).toEqual([
    'cluster.yaml',
  ]);
});

test('the confinement rules account for every module that starts a program', () => {
  const root = fileURLToPath(new URL('../..', import.meta.url));
  const starting = readdirSync(root, { recursive: true, encoding: 'utf8' })
    .filter((name) => /^(?!cli|gen).*(?<!\.test)\.ts$/.test(name))
    .filter((name) =>
      /\b(runProgram|runProgramSync|spawn|execFile)\(|node:child_process/.test(readFileSync(join(root, name), 'utf8')),
    );

  // A module added to this list needs a rule in confinement.ts, unless the cluster file cannot trigger it.
  expect(starting.toSorted()).toEqual([
    'addons/git/repository.ts',
    'addons/helm/program.ts',
    'app/first-repository/ssh-keys.ts',
    'app/netboot/netboot-evidence.ts',
    'app/runs/gates.ts',
    'backup/trial-etcd.ts',
    'base/git.ts',
    'base/program.ts',
    'netboot/http/neighbours.ts',
    'providers/power/system-transport.ts',
    'secrets/sops-process.ts',
    'secrets/system-sources.ts',
  ]);
});
