/** What Ichor knows, it acts on: a warning reaches the plan that it concerns, and a certain failure stops the run. */
import { describe, expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import { convergeUnattended } from '../../../../src/lifecycle/apply/index.ts';
import type { Operation, RunResult } from '../../../../src/lifecycle/core/runner/operation.ts';
import { operations } from '../../../../src/lifecycle/subjects.ts';
import { RULES } from '../../../../src/reference/rules/rules.ts';
import { checked, variedFile, verdict } from '../../../support/checked.ts';
import { broughtUp, edited } from '../../../support/edited-cluster.ts';
import { operatorWorld, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';
import { operatorShell } from '../../../support/operator-shell.ts';
import type { DatabaseFile } from '../../../../src/backup/database-file.ts';

const { signal } = new AbortController();
const confirmed = ['destroy:lab', 'reboot:cp'];

const file = (...variations: readonly string[]): string =>
  variedFile('w: null, scheduling: true, talos: v1.14.2, secrets: secrets.yaml', ...variations);
const accept = (rule: string): string => `accept: [{ rule: ${rule}, reason: tried before }]`;
const cilium = (keys: string): string => `network: { cni: { cilium: { ${keys} } } }`;
const run = (world: OperatorWorld, operation: Operation): Promise<RunResult> =>
  world.using((opened) => opened.run(operation, {}, signal));

const FLUX = 'gitops: { flux: { repo: "https://git.example/ops" } }';
const DNS_OFF = '{ apiVersion: v1alpha1, kind: KubeCoreDNSConfig, enabled: false }';
const NO_DNS = `cp: { patches: [${DNS_OFF}] }`;
const MONITOR = 'operator: { prometheus: { serviceMonitor: { enabled: true } } }';
const AGENT = 'image: { extensions: [qemu-guest-agent] }';
const NEXT = 'talos: v1.15.0';

function workload(kind: string, name: string, image: string): object {
  const labels = { app: name };
  const volumes = kind === 'DaemonSet' ? [{ name: 'cni', hostPath: { path: '/etc/cni/net.d' } }] : [];
  const template = { metadata: { labels }, spec: { volumes, containers: [{ name, image }] } };

  return {
    apiVersion: 'apps/v1',
    kind,
    metadata: { name, namespace: 'kube-system' },
    spec: { selector: { matchLabels: labels }, template },
  };
}

const OWN_DNS = workload('Deployment', 'coredns', 'coredns/coredns:1.12.0');
const dnsServiceAt = (clusterIP: string): object => ({
  apiVersion: 'v1',
  kind: 'Service',
  metadata: { name: 'names', namespace: 'kube-system' },
  spec: { clusterIP, selector: { app: 'coredns' }, ports: [{ port: 53, protocol: 'UDP' }] },
});
const DNS_MANIFEST = [OWN_DNS, dnsServiceAt('10.96.0.10')].map((one) => JSON.stringify(one)).join('\n---\n');

function inGit(version: string, values: string): WorldOptions {
  const chart = `{ name: cilium, repo: "https://helm.cilium.io", version: ${version}, releaseName: cilium, namespace: kube-system, valuesInline: { ${values} } }`;
  return {
    addonSources: { readRepository: async () => new Map([['cni/kustomization.yaml', `helmCharts: [${chart}]`]]) },
  };
}

const PRIVILEGED = 'securityContext: { privileged: true }';
const running = once(() => broughtUp(file(cilium('version: 1.19.6'))));
const change = (variations: readonly string[], options: WorldOptions = {}): Promise<OperatorWorld> =>
  edited(file(cilium(''), ...variations), { confirmed, ...options }, running);

async function expectStopped(world: OperatorWorld, operation: Operation, rule: string): Promise<void> {
  const before = world.changes();
  const result = await run(world, operation);

  expect(result, result.message).toMatchObject({ exit: 4, hint: expect.stringContaining(`rule: ${rule}`) });
  expect(world.changes()).toEqual(before);
}

const CERTAIN: readonly (readonly [rule: string, variation: string, failure: RegExp, options?: WorldOptions])[] = [
  ['gitops-cluster', `${FLUX}, ${NO_DNS}`, /no DNS server/],
  ['gitops-cluster', `${FLUX.replace('flux', 'argocd')}, ${NO_DNS}`, /Application/],
  ['gitops-cluster', `${FLUX}, network: { domain: lab.internal }`, /cluster\.local/],
  ['gitops-cluster', `${FLUX}, scheduling: false`, /kustomize-controller/],
  ['gitops-cluster', FLUX.replace('repo:', 'revision: HEAD, repo:'), /remote ref/],
  ['cni-needs-crds', cilium(`values: { ${MONITOR} }`), /ServiceMonitor/],
  ['cni-needs-crds', cilium('values: { hubble: { tls: { auto: { method: certmanager } } } }'), /Certificate/],
  ['cni-needs-crds', `${cilium('')}, ${FLUX}`, /ServiceMonitor/, inGit('1.19.8', `${PRIVILEGED}, ${MONITOR}`)],
  ['cni-lacks-for-talos', `${cilium('')}, ${FLUX}`, /DaemonSet/, inGit('1.19.8', '')],
  ['addon-values', cilium('values: { autoDirectNodeRoutes: true }'), /DaemonSet/],
  ['addon-values', cilium('values: { securityContext: { capabilities: { ciliumAgent: [SYS_MODULE] } } }'), /DaemonSet/],
  ['addon-values', cilium('values: { bpf: { hostLegacyRouting: true, datapathMode: netkit } }'), /DaemonSet/],
  ['addon-values', cilium('values: { hubble: { ui: { enabled: true } } }'), /Hubble UI/],
  ['addon-values', cilium('values: { hubble: { enabled: false, relay: { enabled: true } } }'), /Hubble Relay/],
  ['cilium-kernel', `${NEXT}, ${cilium('version: 1.20.1')}`, /DaemonSet/],
  ['cilium-kernel', `${NEXT}, ${cilium('')}, ${FLUX}`, /DaemonSet/, inGit('1.19.7', PRIVILEGED)],
  ['extension-wrong-platform', AGENT, /stage booting/],
];

for (const [rule, variation, failure, options = {}] of CERTAIN)
  describe(`${rule}, for ${variation}`, () => {
    test('stops the first apply, and a rebuild before its wipe', async () => {
      await expectStopped(await operatorWorld(file(variation), options), operations.apply(), rule);
      await expectStopped(await change([variation], options), operations.rebuildAll(), rule);
    });

    test('is printed before a wipe even if accepted', async () => {
      const world = await change([variation, accept(rule)], options);
      const { plan } = await world.using((opened) => opened.preview(operations.rebuildAll(), signal));

      expect(plan.findings.filter((one) => one.rule === rule)).toMatchObject([
        { severity: 'warning', accepted: 'tried before' },
      ]);
      expect(plan.findings.filter(({ stops }) => stops !== undefined)).toEqual([]);
    });

    test('comes true in the simulator if accepted', async () => {
      const result = await (await operatorWorld(file(variation, accept(rule)), options)).apply();

      expect([3, 5], result.message).toContain(result.exit);
      expect(result.message).toMatch(failure);
      expect(result.plan?.findings.map((one) => one.rule)).not.toContain(rule);
    });
  });

describe('a file that can work is not stopped', () => {
  const manifest = (kind: string, field: string): string =>
    `cp: { patches: [${DNS_OFF}, { apiVersion: v1alpha1, kind: Kube${kind}ManifestConfig, name: own, ${field} }] }`;
  const remote = manifest('External', 'url: "https://files.example/all.yaml"');
  const asVm: WorldOptions = {
    machine: (one) => ({
      ...one,
      manufacturer: 'QEMU',
      disks: one.disks.map((disk) => ({ ...disk, model: 'QEMU HARDDISK' })),
    }),
  };

  test.each<readonly [string, readonly string[], readonly string[], WorldOptions]>([
    ['its DNS is an inline manifest', [FLUX, manifest('Inline', `manifest: ${JSON.stringify(DNS_MANIFEST)}`)], [], {}],
    [
      'a URL may bring DNS and CRDs',
      [FLUX, remote, cilium(`values: { ${MONITOR} }`)],
      ['cni-needs-crds', 'gitops-cluster'],
      {},
    ],
    ['the metal image runs in a VM', [AGENT], [], asVm],
    ["Git's values replace the file's", [FLUX, cilium(`values: { ${MONITOR} }`)], [], inGit('1.19.8', PRIVILEGED)],
  ])('if %s', async (_, variations, warnings, options) => {
    const world = await operatorWorld(file(...variations), options);
    await world.clock.advance(120_000);
    const rules = (await world.plan()).plan.findings.map(({ rule }) => rule);

    expect(rules.filter((rule) => /gitops-cluster|needs-crds|wrong-platform/.test(rule))).toEqual(warnings);
    expect(await world.apply()).toMatchObject({ exit: 0 });
  });

  test('once the running cluster has a DNS server of its own', async () => {
    const first = await operatorWorld(file(NO_DNS));
    expect(await first.apply()).toMatchObject({ exit: 0, message: expect.stringContaining('no DNS server') });
    const world = await operatorWorld(file(NO_DNS, FLUX), { inside: first });
    await expectStopped(world, operations.apply(), 'gitops-cluster');

    world.put('/apis/apps/v1/namespaces/kube-system/deployments/coredns', OWN_DNS);
    world.put('/api/v1/namespaces/kube-system/services/names', dnsServiceAt('10.96.0.53'));
    await expectStopped(world, operations.apply(), 'gitops-cluster');

    world.put('/api/v1/namespaces/kube-system/services/names', dnsServiceAt('10.96.0.10'));

    expect(await world.apply()).toMatchObject({ exit: 0, message: 'lab is up' });
  });
});

describe('on a running cluster', () => {
  test('an extension that would hang the boot stops the upgrade', async () => {
    await expectStopped(await change([AGENT]), operations.apply(), 'extension-wrong-platform');
  });

  test('an unattended run changes nothing, and says why', async () => {
    const world = await change([
      FLUX.replace('repo:', 'revision: HEAD, repo:'),
      cilium('version: 1.19.6'),
      'labels: { a: b }',
    ]);

    expect(await run(world, convergeUnattended('all', true))).toMatchObject({
      exit: 2,
      outcomes: [],
      message: expect.stringContaining('HEAD is not a branch'),
    });
  });

  // The test replaces the operations' plans, so the file is never opened.
  const snapshot = { path: 'etcd.db' } as DatabaseFile;

  test.each<Operation>([
    operations.restore({ snapshot }),
    operations.recover({ snapshot }),
    operations.rollback({ node: 'cp' }),
    operations.shutdownAll(),
  ])('$command would only print the failure of such a step', async (operation) => {
    const { read: _, note: __, ...rest } = operation;
    const upgrading = { ...rest, plan: operations.apply().plan };
    const { plan } = await (await change([AGENT])).using((opened) => opened.preview(upgrading, signal));
    const rules = plan.findings.map(({ rule }) => rule);

    expect(rules).toContain('extension-wrong-platform');
    expect(rules).not.toContain('would-be-refused');
  });

  test('a shutdown goes ahead', async () => {
    const world = await change([AGENT, NEXT, FLUX, NO_DNS], { confirmed: [] });

    expect(await run(world, operations.shutdownAll())).toMatchObject({ exit: 0 });
  });

  test('the Cilium that runs stops the upgrade to Talos 1.15, until the file raises it', async () => {
    await expectStopped(await change([NEXT]), operations.apply(), 'cilium-kernel');

    const world = await change([NEXT, cilium('version: 1.19.8')]);
    const { steps } = (await world.plan()).plan;

    expect(steps.find(({ kind }) => kind === 'upgrade')?.waitsFor).toContain('install-addon/cni');
    expect(await world.apply()).toMatchObject({ exit: 0 });
  });

  test('an accepted upgrade under that Cilium fails in the simulator', async () => {
    expect([3, 5]).toContain((await (await change([NEXT, accept('cilium-kernel')])).apply()).exit);
  });

  test("somebody else's Cilium stops the first stage of a path to Talos 1.15", async () => {
    const first = await operatorWorld(file('talos: v1.13.9, network: { cni: none }'));
    await first.apply();
    const world = await operatorWorld(file(NEXT, 'network: { cni: none }'), { inside: first, confirmed });

    for (const [version, isStopped] of Object.entries({
      '1.17.9': true,
      '1.18.13': true,
      '1.18.14': false,
      '1.20.1': true,
      '1.20.2': false,
      '1.21.0': false,
    })) {
      world.put(
        '/apis/apps/v1/namespaces/kube-system/daemonsets/cilium',
        workload('DaemonSet', 'cilium', `quay.io/cilium/cilium:v${version}@sha256:00`),
      );

      expect(
        (await world.plan()).plan.findings.some(({ stops }) => stops !== undefined),
        version,
      ).toBe(isStopped);
    }
  });
});

test('a warning about an install is a notice in check, and a warning only for the node that a plan installs', async () => {
  const byName = 'install: { disk: /dev/sda }, cp: { install: null }, w: { install: null }';
  const warned = async (world: OperatorWorld): Promise<readonly string[]> =>
    (await world.plan()).plan.findings
      .filter(({ rule }) => rule === 'install-disk-by-name')
      .map(({ severity, node }) => `${severity} ${node}`);
  const world = await operatorWorld(variedFile(byName));

  expect(await checked(byName)).toMatchObject([{ severity: 'notice', rule: 'install-disk-by-name' }]);
  expect(await warned(world)).toEqual(['warning cp', 'warning w']);
  await run(world, operations.apply({ nodes: new Set(['cp']) }));
  expect(await warned(world)).toEqual(['warning w']);

  await world.apply();
  expect(await warned(world)).toEqual([]);

  for (const [operation, nodes] of [
    [operations.reset({ node: 'w' }), ['w']],
    [operations.rebuild({ node: 'w' }), ['w']],
    [operations.reset({ node: 'w', what: ['EPHEMERAL'] }), []],
    [operations.remove({ node: 'w' }), []],
  ] as const) {
    const { plan } = await world.using((opened) => opened.preview(operation, signal));
    expect(
      plan.findings.filter(({ rule }) => rule === 'install-disk-by-name').map(({ node }) => node),
      operation.command,
    ).toEqual(nodes);
  }
});

test('a rule that only matters to a step can be a notice', () => {
  const rules = [...RULES].filter(
    ([, { consequence }]) => typeof consequence === 'object' && 'mattersTo' in consequence,
  );

  expect(rules.filter(([, { severity }]) => !/notice|any/.test(severity))).toEqual([]);
});

test.each([
  'patches: [{ machine: { kubelet: { extraConfig: { mergeDefaultEvictionSettings: true, evictionHard: { memory.available: 1Gi } } } } }]',
  'talos: v1.12.6, w: { image: { overlay: { name: rpi_5, image: siderolabs/sbc-raspberrypi } } }',
  'image: { extensions: [thunderbolt] }, patches: [{ machine: { kernel: { modules: [{ name: thunderbolt }] } } }]',
])('check has no warning for %s', async (variation) => {
  expect(await verdict(variation)).toEqual([]);
});

test('the command line prints the warning in full, and does not count it again', async () => {
  const { ichor, edit } = await operatorShell(file(FLUX, NO_DNS));

  for (const command of ['apply --yes', 'plan', 'apply --dry-run']) {
    const shown = await ichor(command, 4);

    expect(shown).toMatch(/CoreDNS is switched off.* Leave CoreDNS on.* To run it anyway/);
    expect(shown).toMatch(/error: [^[]*CoreDNS is switched off/);
    expect(shown).not.toContain('`ichor check` shows');
  }

  expect((await ichor('check --live')).match(/\[gitops-cluster\]/g)).toHaveLength(1);

  await edit('enabled: false', 'enabled: true');
  await ichor('apply --yes');
});

test('render does not warn of a certificate name that Ichor has added itself', async () => {
  const { ichor } = await operatorShell(file('patches: [{ machine: { certSANs: [10.0.4.101] } }]'));

  expect(await ichor('render')).not.toContain('more than once');
});
