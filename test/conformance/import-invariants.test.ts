/** What holds for every import of a config that Talos accepts: the file is valid, renders alike, repeats no name, and knows the machine's MAC. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import type { ImportReport } from '../../src/app/import/report.ts';
import { renderBundle } from '../../src/secrets/bundle.ts';
import { document } from '../support/checked.ts';
import { CommandFolder } from '../support/cli-in-process.ts';
import { bundle } from '../support/talhelper-import.ts';

const MAC = '00:23:24:00:00:01';
const ENDPOINT = 'https://10.0.4.11:6443';
const SCHEMATIC =
  '{ customization: { systemExtensions: { officialExtensions: [siderolabs/qemu-guest-agent, siderolabs/iscsi-tools] } } }';
const network = (fields: string): string => `machine: { network: { ${fields} } }`;
const alias = (match: string): string =>
  `${document('LinkAliasConfig', `name: lan, selector: { match: '${match}' }`)}\n---\n${document('DHCPv4Config', 'name: lan')}`;

/** Imports one control plane with this patch, and demands a valid file with equal configs. */
async function imported(
  importer: string,
  patch: string,
  { talos = 'v1.13.9', form = '', endpoint = ENDPOINT, worker = '' } = {},
) {
  const folder = new CommandFolder();
  onTestFinished(() => folder.remove());
  const common = `clusterName: t\ntalosVersion: ${talos}\nkubernetesVersion: v1.34.1\n`;
  const files = {
    'secrets.yaml': renderBundle(bundle),
    'talsecret.yaml': renderBundle(bundle),
    'all/0.yaml': 'machine: { install: { disk: /dev/sda } }',
    'all/1.yaml': patch,
    'schematic.yaml': SCHEMATIC,
    'topf.yaml': `${common}clusterEndpoint: ${endpoint}\nschematicId: "@schematic.yaml"\nnodes: [{ host: a, ip: 10.0.4.11, role: control-plane }]`,
    'talconfig.yaml': `${common}endpoint: ${endpoint}\npatches: ["@all/1.yaml"]\nnodes: [{ hostname: a, ipAddress: 10.0.4.11, controlPlane: true, installDisk: /dev/sda, schematic: ${SCHEMATIC} }, ${worker}]`,
  };

  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(folder.path(name)), { recursive: true });
    writeFileSync(folder.path(name), text);
  }

  const run = (line: string) => folder.run(line.split(' '));
  if (importer === 'talosctl')
    await run(
      `config generate t ${endpoint} --with-secrets secrets.yaml --talos-version ${form || talos} --kubernetes-version v1.34.1 --install-image ghcr.io/siderolabs/installer:${talos} --config-patch @all/1.yaml -t controlplane -o 10.0.4.11.yaml`,
    );

  const source = importer === 'talosctl' ? '10.0.4.11.yaml' : '.';
  const { stdout, stderr } = await run(`import ${importer} ${source} --offline --to cluster.yaml -o json`);
  const { findings, differences, notCompared }: ImportReport = JSON.parse(stdout);
  expect([findings, notCompared], stderr).toEqual([[], undefined]);
  expect(differences.filter(({ isSameMeaning }) => !isSameMeaning).map((one) => `${one.document} ${one.path}`)).toEqual(
    [],
  );

  return { run, file: parse(readFileSync(folder.path('cluster.yaml'), 'utf8')) };
}

describe.each([
  { talos: 'v1.13.9', form: 'v1.13.9' },
  { talos: 'v1.13.9', form: 'v1.11.6' },
  { talos: 'v1.14.1', form: 'v1.11.6' },
])('a config from Talos $form that runs on $talos', (versions) => {
  test.each([
    network('nameservers: [1.1.1.1], disableSearchDomain: true'),
    network('nameservers: [1.1.1.1], searchDomains: [lan]'),
    'machine: { time: { servers: [ntp.lan], bootTimeout: 2m0s }, network: { nameservers: [1.1.1.1], disableSearchDomain: true } }',
    network(
      'interfaces: [{ interface: eno1, dhcp: true, dhcpOptions: { routeMetric: 9 } }, { interface: eno2, ignore: true }]',
    ),
    'machine: { nodeLabels: { a: b }, kubelet: { registerWithFQDN: true, extraMounts: [{ source: /var/a, destination: /var/a, type: bind, options: [bind] }] } }',
    'cluster: { network: { cni: { name: none } }, proxy: { disabled: true }, discovery: { registries: { service: { disabled: true } } } }',
  ])('stays valid with %s', async (patch) => {
    expect((await imported('talosctl', patch, versions)).file.talos).toBe(versions.talos);
  });
});

test.each(['v1.13.9', 'v1.14.1'])(
  'the KubeSpan options of a node that was upgraded to %s stay valid',
  async (talos) => {
    const { file } = await imported('talosctl', network('kubespan: { enabled: true, mtu: 1380 }'), {
      talos,
      form: 'v1.11.6',
    });

    expect(JSON.stringify(file)).toContain('"mtu":1380');
  },
);

describe.each(['talosctl', 'topf', 'talhelper'])('import %s', (importer) => {
  test.each([
    [network(`interfaces: [{ deviceSelector: { hardwareAddr: "${MAC}" }, dhcp: true }]`), MAC],
    [
      network(
        `interfaces: [{ deviceSelector: { hardwareAddr: "${MAC}", driver: igc }, addresses: [10.0.4.11/24], routes: [{ gateway: 10.0.4.1 }] }]`,
      ),
      MAC,
    ],
    [
      network(
        `interfaces: [{ interface: bond0, dhcp: true, bond: { mode: active-backup, deviceSelectors: [{ permanentAddr: "${MAC}" }] } }]`,
      ),
      MAC,
    ],
    [alias(`link.driver == "igc" && mac(link.permanent_addr) == "${MAC}"`), MAC],
    [alias(`mac(link.permanent_addr) != "${MAC}"`), undefined],
  ])('finds in %j the identity %s', async (patch, mac) => {
    const { file } = await imported(importer, patch);

    expect(Object.values<{ mac?: string }>(file.nodes).map((node) => node.mac)).toEqual([mac]);
  });

  test('gives a control plane’s address the port of the API server', async () => {
    const { file } = await imported(importer, 'debug: false', { endpoint: 'https://10.0.4.11' });

    expect(file.endpoint).toBe(ENDPOINT);
  });
});

test.each([
  ['topf', 'v1.13.9'],
  ['talhelper', 'v1.11.6'],
])('import %s at Talos %s lists the endpoint’s host once in each certificate', async (importer, talos) => {
  const patch = 'machine: { certSANs: [10.0.4.11] }\ncluster: { apiServer: { certSANs: [10.0.4.11] } }';
  const { run } = await imported(importer, patch, { talos });

  const { stdout, stderr } = await run('render');

  expect(stdout.match(/- 10\.0\.4\.11$/gm)).toHaveLength(2);
  expect(stderr).not.toContain('more than once');
});

test('a worker registers once with a taint that talhelper’s key and a patch both give it', async () => {
  const patch =
    'machine: { kubelet: { extraConfig: { registerWithTaints: [{ key: slow, value: disk, effect: NoSchedule }] } } }';
  const worker =
    '{ hostname: b, ipAddress: 10.0.4.12, installDisk: /dev/sda, nodeTaints: { slow: "disk:NoSchedule" } }';
  const { run } = await imported('talhelper', patch, { worker });

  expect((await run('render --node b')).stdout.match(/key: slow/g)).toHaveLength(1);
});
