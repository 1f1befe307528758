/** The chain that an import proposes for variants of examples/home-ops, with the Talos files in `talos/`. */
import { writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { CommandFolder } from '../../../test/support/cli-in-process.ts';
import { homeOps } from '../../../test/support/home-ops.ts';
import { GitRepository } from '../../../test/support/git-repository.ts';
import type { Finding } from '../../spec/finding.ts';
import type { ImportNote } from '../../spec/import/note.ts';

type Files = Readonly<Record<string, string | Uint8Array>>;

const { files: EXAMPLE } = await homeOps('token');
const VERSIONS = 'clusterName: home\ntalosVersion: v1.13.9\nkubernetesVersion: v1.36.3\n';
const TALOS = {
  '.gitignore': 'scratch/\n',
  'talos/talconfig.yaml': `${VERSIONS}endpoint: https://10.0.4.11:6443
nodes: [{ hostname: a, ipAddress: 10.0.4.11, controlPlane: true, installDisk: /dev/sda }]
patches: ["@./all/bare.yaml"]
`,
  'talos/topf.yaml': `${VERSIONS}clusterEndpoint: https://10.0.4.11:6443
nodes: [{ host: a, ip: 10.0.4.11, role: control-plane }]
`,
  'talos/all/disk.yaml': 'machine: { install: { disk: /dev/sda } }\n',
  'talos/all/bare.yaml': 'cluster: { network: { cni: { name: none } }, coreDNS: { disabled: true } }\n',
};
const NAMES = ['cilium', 'coredns', 'flux-operator', 'flux-instance'];
const SECRETS = ['../bootstrap/git-login.sops.yaml', '../bootstrap/sops-age.sops.yaml'];
const BY_NAME = { secrets: SECRETS, crds: ['prometheus-operator-crds'], releases: NAMES };
const FLUX = { flux: { checkout: '..', path: 'kubernetes/flux/cluster' } };
const PRIVILEGED = { 'pod-security.kubernetes.io/enforce': 'privileged' };

const templated = (names: readonly string[]): string =>
  stringify({ releases: names.map((name) => ({ name, inherit: [{ template: 'from-git' }] })) });
const literal = (name: string, namespace = 'kube-system'): string =>
  stringify({ releases: [{ name, namespace, chart: `oci://charts.example/${name}`, version: '1.20.5' }] });
const application = (name: string, chart: string, valuesObject = {}): string =>
  stringify({
    apiVersion: 'argoproj.io/v1alpha1',
    kind: 'Application',
    metadata: { name },
    spec: { source: { chart, repoURL: 'https://charts.example', targetRevision: '1.20.5', helm: { valuesObject } } },
  });

async function runImport(importer: string, files: Files, output = 'json') {
  const folder = new CommandFolder();
  onTestFinished(() => folder.remove());
  new GitRepository(folder.path('.')).commit({ ...TALOS, ...files });
  const run = await folder.run(['import', importer, 'talos', '--offline', '--output', output], {
    PATH: process.env['PATH'] ?? '',
    HOME: folder.path('me'),
  });
  expect(run.code, run.stdout + run.stderr).toBe(0);

  return { ...run, folder };
}

interface Output {
  readonly spec: string;
  readonly notes: readonly ImportNote[];
  readonly chainFindings?: readonly Finding[];
}

async function imported(importer: string, files: Files) {
  const { spec, notes, chainFindings = [] }: Output = JSON.parse((await runImport(importer, files)).stdout);
  const { bootstrap, gitops } = parse(spec);
  const lost = notes.filter(({ kind, place }) => kind === 'lost' && place === 'bootstrap');

  return {
    bootstrap,
    gitops,
    lost: [...lost.map(({ what, reason }) => `${what}: ${reason}`), ...chainFindings.map(({ message }) => message)],
  };
}

test.each(['talhelper', 'topf'])(
  'import %s finds helmfiles with templates, and the Secret of variables',
  async (importer) => {
    const files = {
      ...EXAMPLE,
      'bootstrap/helmfile/apps.yaml': templated(NAMES),
      'bootstrap/helmfile/crds.yaml': literal('prometheus-operator-crds'),
      'kubernetes/vars.sops.yaml': EXAMPLE['bootstrap/git-login.sops.yaml']?.replace('git-login', 'vars') ?? '',
      'kubernetes/flux/cluster/system.yaml': `${EXAMPLE['kubernetes/flux/cluster/system.yaml']}  postBuild: { substituteFrom: [{ kind: Secret, name: vars }] }\n`,
    };

    expect(await imported(importer, files)).toEqual({
      bootstrap: {
        secrets: [...SECRETS, '../kubernetes/vars.sops.yaml'],
        crds: [{ helmfile: '../bootstrap/helmfile/crds.yaml' }],
        releases: [{ helmfile: '../bootstrap/helmfile/apps.yaml' }],
      },
      gitops: FLUX,
      lost: [],
    });
  },
);

test.each<{ title: string; files: Files; bootstrap?: object; gitops?: object; lost?: readonly string[] }>([
  { title: 'only HelmReleases', files: EXAMPLE, bootstrap: BY_NAME, gitops: FLUX },
  {
    title: 'an unrelated file in Latin-1',
    files: { ...EXAMPLE, 'rooms.yaml': Buffer.from('# Küche\n', 'latin1') },
    bootstrap: BY_NAME,
    gitops: FLUX,
  },
  {
    title: 'a helmfile in Latin-1',
    files: { ...EXAMPLE, 'helmfile.yaml': Buffer.from(`# Küche\n${templated(NAMES)}`, 'latin1') },
    bootstrap: BY_NAME,
    gitops: FLUX,
    lost: ['helmfile.yaml:1: it is not UTF-8'],
  },
  {
    title: 'a helmfile whose release is nowhere else',
    files: { ...EXAMPLE, 'helmfile.yaml': templated([...NAMES, 'mirror']) },
    bootstrap: BY_NAME,
    gitops: FLUX,
    lost: ['mirror in helmfile.yaml needs a template'],
  },
  {
    title: 'a hidden helmfile whose values file is missing',
    files: {
      ...EXAMPLE,
      '.bootstrap/helmfile.yaml': stringify({
        releases: NAMES.map((name) => ({ name, chart: `oci://charts.example/${name}`, values: ['gone.yaml'] })),
      }),
    },
    bootstrap: { ...BY_NAME, releases: [{ helmfile: '../.bootstrap/helmfile.yaml' }] },
    gitops: FLUX,
  },
  {
    title: 'sound CRDs beside a helmfile that cannot be used',
    files: {
      ...EXAMPLE,
      'bootstrap/crds.yaml': literal('prometheus-operator-crds'),
      'bootstrap/helmfile.yaml': templated([...NAMES, 'mirror']),
    },
    bootstrap: { ...BY_NAME, crds: [{ helmfile: '../bootstrap/crds.yaml' }] },
    gitops: FLUX,
    lost: ['mirror in bootstrap/helmfile.yaml needs a template'],
  },
  {
    title: 'a spare helmfile that repeats a release',
    files: {
      ...EXAMPLE,
      'helmfile.d/01-apps.yaml': templated(NAMES),
      'helmfile.d/02-dns.yaml': templated(['coredns']),
    },
    bootstrap: { ...BY_NAME, releases: [{ helmfile: '../helmfile.d/01-apps.yaml' }] },
    gitops: FLUX,
    lost: ['the helmfile helmfile.d/02-dns.yaml: `bootstrap` lists coredns twice'],
  },
  {
    title: 'a helmfile that installs the CRDs as a release',
    files: { ...EXAMPLE, 'helmfile.yaml': templated(['prometheus-operator-crds', ...NAMES]) },
    bootstrap: { secrets: SECRETS, releases: [{ helmfile: '../helmfile.yaml' }] },
    gitops: FLUX,
  },
  {
    title: 'a Git login outside SOPS, and broken YAML',
    files: { ...EXAMPLE, 'bootstrap/git-login.sops.yaml': 'kind: Secret\nmetadata: *unknown\n' },
    bootstrap: { ...BY_NAME, secrets: SECRETS.slice(1) },
    gitops: FLUX,
    lost: ['needs the Secret flux-system/git-login'],
  },
  {
    title: 'two clusters without GitOps',
    files: {
      'home/helmfile.yaml': literal('cilium', 'net'),
      'work/helmfile.yaml': literal('cilium'),
      'net.yaml': stringify({ kind: 'Namespace', metadata: { name: 'net', labels: { ...PRIVILEGED, a: 'b' } } }),
    },
    bootstrap: { namespaces: [{ name: 'net', labels: PRIVILEGED }], releases: [{ helmfile: '../home/helmfile.yaml' }] },
  },
  {
    title: 'two helmfiles that fit equally',
    files: { 'a/helmfile.yaml': literal('cilium'), 'b/helmfile.yaml': literal('cilium') },
    lost: ['each of a, b has one'],
  },
  {
    title: 'a second CNI',
    files: {
      'helmfile.yaml': literal('cilium'),
      'talos/all/bare.yaml': 'machine: { sysctls: { vm.swappiness: "1" } }',
    },
    lost: ['is a CNI, but Talos installs one too'],
  },
  { title: 'a helmfile that Git ignores', files: { 'scratch/helmfile.yaml': literal('cilium') } },
  { title: 'a helmfile of applications', files: { 'helmfile.yaml': literal('shop') } },
  {
    title: 'Applications',
    files: {
      'apps/net.yaml': application('net', 'cilium', { hubble: { tls: { auto: { method: 'certmanager' } } } }),
      'apps/certs.yaml': application('certs', 'cert-manager'),
      'apps/argocd.yaml': application('argocd', 'argo-cd'),
    },
    bootstrap: {
      crds: [
        {
          name: 'cert-manager',
          repository: 'https://charts.example',
          version: '1.20.5',
          values: { installCRDs: true },
        },
      ],
      releases: [{ name: 'net', provides: 'cni' }, 'argocd'],
    },
    gitops: { argocd: { checkout: '..' } },
    lost: ['will not start'],
  },
])('a repository with $title', async ({ files, bootstrap, gitops, lost = [] }) => {
  expect(await imported('topf', files)).toEqual({
    bootstrap,
    gitops,
    lost: lost.map((text) => expect.stringContaining(text)),
  });
});

const without = (name: string): Files =>
  Object.fromEntries(Object.entries(EXAMPLE).filter(([file]) => !file.includes(name)));
const OWN_DNS = { 'talos/all/bare.yaml': 'cluster: { network: { cni: { name: none } } }\n' };
const APPS = 'kubernetes/flux/cluster/apps.yaml';
const INSTANCE = 'kubernetes/apps/flux-system/flux-instance/helmrelease.yaml';
const KEY_BY_FLAG = {
  ...without('sops-age'),
  [APPS]: EXAMPLE[APPS]?.replace(', secretRef: { name: sops-age }', '') ?? '',
  [INSTANCE]: `${EXAMPLE[INSTANCE]}      kustomize: { patches: [{ patch: "- value: --sops-age-secret=sops-age" }] }\n`,
};

test("the import finds the key that the controller's flag names", async () => {
  const files = { ...KEY_BY_FLAG, 'keys/age.sops.yaml': EXAMPLE['bootstrap/sops-age.sops.yaml'] ?? '' };

  expect(await imported('topf', files)).toMatchObject({
    bootstrap: { secrets: [SECRETS[0], '../keys/age.sops.yaml'] },
    lost: [],
  });
});

test.each<[string, Files, string]>([
  ['topf', KEY_BY_FLAG, 'Flux decrypts with the Secret sops-age'],
  ['topf', without('greeter'), 'which the repository lacks'],
  ['talhelper', without('prometheus-operator-crds'), 'cilium needs the CRD of ServiceMonitor'],
  ['topf', { ...EXAMPLE, ...OWN_DNS, 'helmfile.yaml': templated(NAMES) }, 'belongs to the CoreDNS of Talos'],
  ['topf', { ...EXAMPLE, 'helmfile.yaml': templated(['coredns', 'cilium']) }, 'Ichor waits for each release'],
  ['topf', without('sops-age'), 'Flux decrypts with the Secret sops-age'],
])('import %s exits with 0, and prints and marks what `check` repeats: %#', async (importer, files, finding) => {
  const { stdout, stderr, folder } = await runImport(importer, files, 'text');
  writeFileSync(folder.path('talos/cluster.yaml'), stdout);
  const checked = await folder.run(['check', '--file', 'talos/cluster.yaml', '--output', 'json']);

  expect(stderr.split('To fix before you build or rebuild the cluster:')[1]).toContain(finding);
  expect(/# Fix: .*/s.exec(stdout)?.[0].replaceAll(/\n *#   /g, ' ')).toContain(finding);
  const { findings }: { findings: Finding[] } = JSON.parse(checked.stdout);
  expect(findings.map(({ message, hint }) => `${message} ${hint}`).join()).toContain(finding);
});

test('the report names the bootstrap files and scripts that the import has not read', async () => {
  const unread = ['.taskfiles/bootstrap/Taskfile.yaml', 'bootstrap/helmfile/crds.yaml', 'bootstrap/resources.yaml.j2'];
  const templates = ['a', 'b', 'c', 'd', 'e/f'].map((name) => `bootstrap/templates/${name}.j2`);
  const others = [
    'scripts/bootstrap-apps.sh',
    'scripts/backup.sh',
    'bootstrap/README.md',
    'bootstrap/values.yaml.gotmpl',
  ];
  const files = {
    ...EXAMPLE,
    ...Object.fromEntries([...unread, ...templates, ...others].map((file) => [file, '# Empty.\n'])),
    'bootstrap/helmfile.yaml': templated(NAMES),
  };

  const { notes }: Output = JSON.parse((await runImport('topf', files)).stdout);

  expect(notes.map(({ what }) => what)).toContain(
    `not read: ${unread.join(', ')}, bootstrap/templates/ (5 files), scripts/bootstrap-apps.sh`,
  );
});

test("a helmfile's hooks are something to check, and no fault of the chain", async () => {
  const releases = NAMES.map((name) => ({ name, inherit: [], hooks: name === 'cilium' ? [{ command: 'wait' }] : [] }));
  const { stdout } = await runImport('topf', { ...EXAMPLE, 'helmfile.yaml': stringify({ releases }) });

  const { notes, chainFindings }: Output = JSON.parse(stdout);

  expect(chainFindings).toBeUndefined();
  expect(notes).toContainEqual(expect.objectContaining({ what: expect.stringContaining('`hooks` of cilium') }));
});

test('a FluxInstance as a plain manifest becomes a release after its operator, or is named', async () => {
  const folder = 'kubernetes/apps/flux-system/flux-instance';
  const { instance } = parse(EXAMPLE[`${folder}/helmrelease.yaml`] ?? '').spec.values;
  const spec = { distribution: { version: '2.x', registry: 'ghcr.io/fluxcd' }, ...instance };
  const metadata = { name: 'flux', namespace: 'flux-system' };
  const manifest = stringify({ apiVersion: 'fluxcd.controlplane.io/v1', kind: 'FluxInstance', metadata, spec });
  const withText = (text: string) => imported('talhelper', { ...EXAMPLE, [`${folder}/helmrelease.yaml`]: text });

  expect(await withText(manifest)).toEqual({
    bootstrap: {
      ...BY_NAME,
      releases: [
        ...NAMES.slice(0, -1),
        expect.objectContaining({ name: 'flux-instance', version: '0.58.1', values: { instance: spec } }),
      ],
    },
    gitops: FLUX,
    lost: [],
  });
  expect((await withText(manifest.replace('main', '${BRANCH}'))).lost.join()).toMatch(
    /FluxInstance in .*has variables/,
  );
});
