import { expect, test } from 'vitest';
import { load, loadSound, SOUND, spoiled } from '../../test/support/cluster-file.ts';
import { fieldsOf } from '../base/record.ts';
import { migratedDigest, recipesOf, recipeText } from './recipes.ts';

const withCni = (cni: string): string => spoiled(['  vip:', `  cni: ${cni}\n  vip:`]);

async function textOf(cni: string, files: Readonly<Record<string, string>>): Promise<string> {
  return recipesOf(await loadSound({ 'cluster.yaml': withCni(cni), ...files }))
    .map(recipeText)
    .join('');
}

test.each([
  ['a manifest', '{ manifests: [own/cni.yaml] }', 'own/cni.yaml'],
  ["the operator's manifest", '{ calico: { manifests: [own/cni.yaml] } }', 'own/cni.yaml'],
  ['a chart', '{ chart: { name: own } }', 'own/Chart.yaml'],
])('editing %s next to the cluster file changes the recipe', async (_, cni, file) => {
  expect(await textOf(cni, { [file]: 'a: 1' })).toBe(await textOf(cni, { [file]: 'a: 1' }));
  expect(await textOf(cni, { [file]: 'a: 1' })).not.toBe(await textOf(cni, { [file]: 'a: 2' }));
});

test.each(['ops/', '../ops/', '/home/me/ops/'])(
  'a cluster file in %s has the digests of one in the working directory',
  async (folder) => {
    const gitops =
      'gitops: { flux: { repo: "https://git.example/ops", manifests: [flux.yaml], ageKey: { sops: "../flux.sops.yaml#ageKey" } } }';
    const files = {
      'cluster.yaml': `${withCni('{ chart: { name: ./own } }')}\n${gitops}\n`,
      'own/Chart.yaml': 'a: 1',
      'flux.yaml': 'a: 1',
    };
    const here = recipesOf(await loadSound(files)).map(recipeText);
    const there = recipesOf(
      await loadSound(Object.fromEntries(Object.entries(files).map(([name, text]) => [folder + name, text]))),
    );

    expect(there.map(recipeText)).toEqual(here);
    const older = there.map(({ folder: _folder, ...recipe }) => recipeText(recipe));
    expect(older.filter((text) => text.includes(folder))).toHaveLength(2);
    expect(there.map((recipe, index) => migratedDigest(older[index], recipe, (text) => text))).toEqual(here);
  },
);

test('a missing manifest is reported as an error in the cluster file', async () => {
  const { findings } = await load(withCni('{ manifests: [own/cni.yaml, "https://a.lan/b.yaml"] }'));

  expect(findings).toMatchObject([{ severity: 'error', rule: 'manifest-not-found', where: { line: 9 } }]);
});

const withFeature = (options: string): string =>
  spoiled(['nodes:', `features: { metrics-server: ${options} }\nnodes:`]);

async function sourceOf(feature: string): Promise<unknown> {
  const text = spoiled(['nodes:', `features: { ${feature} }\nnodes:`]);
  return recipesOf(await loadSound({ 'cluster.yaml': text, 'own/a.yaml': 'a: 1', 'own/Chart.yaml': 'a: 1' }))[0];
}

test('a feature has a pinned version, and the cluster file can override its version, manifests, chart and values', async () => {
  expect(await sourceOf('metrics-server: { install: true }')).toMatchObject({
    version: '0.9.0',
    source: { kind: 'files', places: [expect.anything(), expect.stringContaining('/vVERSION/')] },
  });
  expect(await sourceOf('metrics-server: { install: { version: 0.8.1, manifests: [own/a.yaml] } }')).toMatchObject({
    version: '0.8.1',
    source: { kind: 'files', places: ['own/a.yaml'] },
  });
  expect(
    await sourceOf('longhorn: { install: { chart: ./own, values: { persistence: { defaultClass: false } } } }'),
  ).toMatchObject({
    version: '1.12.0',
    source: { chart: './own', values: { persistence: { defaultClass: false, defaultClassReplicaCount: 1 } } },
  });
});

test('Helm values for a manifest-based add-on are an error, and so is a missing manifest', async () => {
  const rulesOf = async (options: string): Promise<readonly string[]> =>
    (await load(withFeature(options))).findings.map(({ rule }) => rule);

  expect(await rulesOf('{ install: { values: { a: 1 } } }')).toEqual(['feature-install']);
  expect(await rulesOf('{ install: { manifests: [none.yaml] } }')).toEqual(['manifest-not-found']);
});

test('the Proxmox CSI token is not resolved until its Secret is applied', async () => {
  const options = 'url: "https://p.lan:8006", tokenId: a@pve!csi, token: { env: TOKEN }, storage: data';
  const text = spoiled([
    'nodes:',
    `proxmox: { node: atlas }\nfeatures: { proxmox-csi: { install: true, ${options} } }\nnodes:`,
  ]);
  const [recipe] = recipesOf(await loadSound({ 'cluster.yaml': text }));

  expect(recipe?.secrets).toMatchObject([
    {
      namespace: 'csi-proxmox',
      data: {
        'config.yaml': {
          clusters: [{ url: 'https://p.lan:8006/api2/json', token_id: 'a@pve!csi', token_secret: { env: 'TOKEN' } }],
        },
      },
    },
  ]);
});

test('the volume test moves its pods between all nodes with Longhorn, and between the VMs of one host with Proxmox', async () => {
  const proxmox =
    'proxmox-csi: { nodes: [cp-1, cp-2, w-1], install: true, url: "https://p.lan:8006", tokenId: a@pve!csi, token: { env: T }, storage: data }';
  const text = spoiled(
    ['cp-1: {', 'cp-1: { proxmox: { node: atlas },'],
    ['cp-2: {', 'cp-2: { proxmox: { node: atlas },'],
    ['w-1: {', 'w-1: { proxmox: { node: boreas },'],
    ['nodes:', `scheduling: true\nfeatures: { longhorn: { install: true }, ${proxmox} }\nnodes:`],
  );
  const tried = ['cp-1', 'cp-2', 'w-1'];
  const placesOf = recipesOf(await loadSound({ 'cluster.yaml': text })).map(({ proof }) =>
    proof?.of?.(tried).rounds.flatMap((round) => {
      const pods = round([]).filter(({ kind }) => kind === 'Pod');
      return pods.length === 0
        ? []
        : [pods.map(({ spec }) => fieldsOf(fieldsOf(spec)['nodeSelector'])['kubernetes.io/hostname'])];
    }),
  );

  expect(placesOf).toEqual([
    [tried, ['cp-2', 'w-1', 'cp-1']],
    [tried, ['cp-2', 'cp-1', 'w-1']],
  ]);
});

const RESERVED = 'node-role.kubernetes.io/control-plane:NoSchedule';
const ALL = ['cp-1', 'cp-2', 'cp-3', 'w-1'];
const OPENED = 'patches: [{ cluster: { allowSchedulingOnControlPlanes: true } }]';

test.each([
  ['leaves tainted control planes out', '', '', '', ['w-1'], undefined],
  ['uses control planes that take workloads', 'scheduling: true', '', '', ALL, undefined],
  ['uses control planes that a patch opens', OPENED, '', '', ALL, undefined],
  ['tolerates a control plane that is named', '', 'nodes: [cp-1, w-1]', '', ['cp-1', 'w-1'], RESERVED],
  ['tolerates the taints of its workers', '', '', 'taints: { disks: NoExecute },', ['w-1'], 'disks:NoExecute'],
])('Longhorn %s, and has no more replicas than nodes', async (...[, top, options, worker, nodes, taint]) => {
  const file = SOUND.replace('role: worker,', `role: worker, ${worker}`);
  const [recipe] = recipesOf(await loadSound(`${file}${top}\nfeatures: { longhorn: { install: true, ${options} } }\n`));
  const values = recipe?.source.kind === 'chart' ? recipe.source.values : {};

  expect(recipe?.proof?.nodes).toEqual(nodes);
  expect(values).toHaveProperty('persistence.defaultClassReplicaCount', Math.min(3, nodes.length));
  expect(fieldsOf(values['defaultSettings'])['taintToleration']).toBe(taint);
});
