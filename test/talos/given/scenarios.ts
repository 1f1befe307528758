/** The scenarios that need no lab, in their order. Each can be run again after it has stopped at any point. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { isContainer } from '../../../src/catalog/platforms.ts';
import { minorOf } from '../../../src/catalog/version.ts';
import { assertHealthy, COMPONENTS, jsonOf } from '../shared/facts.ts';
import { at, isReady } from '../shared/fields.ts';
import type { Witness } from '../shared/witness.ts';
import { assertLogIsWhole, rebootWithClaim, startWriter, storageClasses } from './claims.ts';
import { assertStackRuns } from './stack.ts';
import { BOOT_ID, type Progress, type TestCluster } from './test-cluster.ts';

export interface Stage {
  readonly cluster: TestCluster;
  readonly witness: Witness;
  readonly upgrades: Readonly<Progress['versions']>;
  /** The user's `--confirm` flags, and the `--at` flags of the blank nodes. */
  readonly confirmFlags: readonly string[];
  readonly atFlags: readonly string[];
}

export interface GivenScenario {
  readonly name: string;
  whySkipped?(stage: Stage): string | undefined;
  /** Resolves with what was witnessed. `assertSettled` follows. */
  run(stage: Stage): Promise<string>;
}

export const SCENARIOS: readonly GivenScenario[] = [
  { name: 'bring-up', run: bringUp },
  { name: 'writer', whySkipped: whyNoStorage, run: beginWriting },
  { name: 'changes', run: changeSettings },
  {
    name: 'talos-upgrade',
    whySkipped({ cluster, upgrades }) {
      if (cluster.upgradable.length === 0) return 'every node is a container or has its own installer';
      return upgrades.talos === undefined ? 'no version was given with --upgrade-talos' : undefined;
    },
    run: upgradeTalos,
  },
  {
    name: 'talos-revert',
    whySkipped({ cluster: { progress, upgradable } }) {
      const target = progress.versions.talos;
      if (target === undefined) return 'Talos was not upgraded';

      return upgradable.every(({ talos }) => minorOf(talos) === minorOf(target))
        ? undefined
        : 'the upgrade was to another minor version';
    },
    run: revertTalos,
  },
  {
    name: 'kubernetes-upgrade',
    whySkipped: ({ upgrades }) =>
      upgrades.kubernetes === undefined ? 'no version was given with --upgrade-kubernetes' : undefined,
    run: upgradeKubernetes,
  },
  { name: 'reboot', run: reboot },
  { name: 'storage', whySkipped: whyNoStorage, run: keepFilesThroughReboots },
  { name: 'backup', run: backUp },
  { name: 'restore', run: restore },
  { name: 'checksum', whySkipped: whyNoStorage, run: checkWrittenLog },
];

const LABEL = 'example.org/tested';
const SECRET = '/api/v1/namespaces/default/secrets/in-backup';

/** The cluster is healthy, runs the file's versions, and has nothing left to do. */
export async function assertSettled({ cluster, witness }: Stage): Promise<void> {
  const { nodes, controlPlanes, kubernetes } = cluster;
  await cluster.eventually(async () => {
    await assertHealthy(witness, { nodes: nodes.map(({ name }) => name), controlPlanes, kubernetes });
    for (const node of nodes) {
      const release = await witness.readFile(node.name, '/etc/os-release');
      assertIs(`Talos on ${node.name}`, /^VERSION_ID=(.+)$/m.exec(release)?.[1], cluster.talosOf(node));
      if (!isContainer(node)) await assertReported(witness, node.name);
    }

    const dns = await witness.get('/apis/apps/v1/namespaces/kube-system/deployments/coredns');
    assert.ok(Number(at(dns, 'status', 'readyReplicas')) > 0, 'no pod of CoreDNS is ready');
    if (cluster.file.keepsStack) await assertStackRuns({ cluster, witness });
    await cluster.ichor(['plan']);
  });
}

/** After a reboot or a restore, a Node is Ready for a while even if its kubelet never comes back. */
async function assertReported(witness: Witness, name: string): Promise<void> {
  const node = await witness.get(`/api/v1/nodes/${name}`);
  const boot = (await witness.readFile(name, BOOT_ID)).trim();
  assert.ok(
    isReady(node) && at(node, 'status', 'nodeInfo', 'bootID') === boot,
    `the kubelet of ${name} has not reported Ready since the last boot`,
  );
}

/** Workers join a running cluster, so a fault of the control planes costs no worker its disk. */
async function bringUp(stage: Stage): Promise<string> {
  const { nodes, controlPlanes, file } = stage.cluster;

  // The pods of a kept stack may need the workers.
  if (nodes.length > controlPlanes.length && !file.keepsStack)
    await apply(stage, ...stage.atFlags, '--node', controlPlanes.join(','));
  await apply(stage, ...stage.atFlags);

  const members = `every Node is Ready, and etcd's members are ${controlPlanes.join(', ')}`;

  return file.keepsStack ? `${members}; ${await stage.cluster.eventually(() => assertStackRuns(stage))}` : members;
}

async function changeSettings(stage: Stage): Promise<string> {
  const { cluster, witness } = stage;
  const assertInEffect = async (isWanted: boolean): Promise<void> => {
    for (const { name } of cluster.nodes) {
      const node = await witness.get(`/api/v1/nodes/${name}`);
      const sysctls = await witness.resources(name, 'runtime', 'KernelParamStatuses.runtime.talos.dev');
      const sysctl = sysctls.find(({ id }) => id === 'proc.sys.net.ipv4.tcp_fin_timeout');
      const effects = {
        label: at(node, 'metadata', 'labels', LABEL) === 'ichor',
        sysctl: at(sysctl?.spec, 'current') === '61',
        'limit of pods': at(node, 'status', 'capacity', 'pods') === '123',
      };
      for (const [what, isSet] of Object.entries(effects))
        assert.ok(isSet === isWanted, `${name} ${isSet ? 'still has' : 'lacks'} the new ${what}`);
    }
  };
  const kubelet = { extraConfig: { maxPods: 123 } };
  cluster.writeFile({
    machine: { nodeLabels: { [LABEL]: 'ichor' }, sysctls: { 'net.ipv4.tcp_fin_timeout': '61' }, kubelet },
  });
  await apply(stage);
  await cluster.eventually(() => assertInEffect(true));

  cluster.writeFile();
  await apply(stage);
  await cluster.eventually(() => assertInEffect(false));
  return "a label, a sysctl and the kubelet's limit of pods took effect on every node, and were removed again";
}

async function upgradeTalos(stage: Stage): Promise<string> {
  const { nodes, upgradable } = stage.cluster;
  stage.cluster.progress.isReverted = false;
  await upgrade(stage, 'talos');
  const left = nodes.filter((node) => !upgradable.includes(node));

  return [
    ...upgradable.map(({ name, talos }) => `${name} went from ${talos} to ${stage.upgrades.talos}`),
    ...left.map(
      (node) => `${node.name} was skipped, since it ${isContainer(node) ? 'is a container' : 'has its own installer'}`,
    ),
  ].join('; ');
}

/** Puts the earlier version back into the file, as a user does after a bad patch release. */
async function revertTalos(stage: Stage): Promise<string> {
  const { cluster } = stage;

  cluster.progress.isReverted = true;
  cluster.saveProgress();
  cluster.writeFile();
  await apply(stage, '--confirm', cluster.upgradable.map(({ name }) => `downgrade:${name}`).join(','));

  return cluster.upgradable.map(({ name, talos }) => `${name} went back to ${talos}`).join('; ');
}

async function upgradeKubernetes(stage: Stage): Promise<string> {
  const { cluster, witness } = stage;
  await upgrade(stage, 'kubernetes');
  const tagOf = (pod: unknown): string | undefined =>
    /:(v[^:@/]+)(?:@|$)/.exec(String(at(pod, 'spec', 'containers', 0, 'image')))?.[1];
  await cluster.eventually(async () => {
    for (const name of cluster.controlPlanes.flatMap((node) => COMPONENTS.map((part) => `${part}-${node}`))) {
      const pod = await witness.get(`/api/v1/namespaces/kube-system/pods/${name}`);
      assertIs(name, tagOf(pod), cluster.kubernetes);
      assert.ok(isReady(pod), `${name} is not Ready`);
    }

    const proxy = await witness.get('/apis/apps/v1/namespaces/kube-system/daemonsets/kube-proxy');
    assertIs('kube-proxy', tagOf(at(proxy, 'spec', 'template')), cluster.kubernetes);
    assertIs(
      'the number of updated kube-proxy pods',
      at(proxy, 'status', 'updatedNumberScheduled'),
      cluster.nodes.length,
    );
  });

  return `the control plane, the kubelets and kube-proxy went from ${cluster.file.cluster.kubernetes} to ${cluster.kubernetes}`;
}

/** A machine shows more than a container, and a control plane more than a worker. */
async function reboot({ cluster, witness }: Stage): Promise<string> {
  const machines = cluster.nodes.filter((node) => !isContainer(node)).map(({ name }) => name);
  const [chosen = ''] = [
    ...machines.filter((name) => cluster.controlPlanes.includes(name)),
    ...machines,
    ...cluster.controlPlanes,
  ];

  await cluster.reboot(witness, chosen);

  return `${chosen} has rebooted, and no other node has`;
}

function whyNoStorage({ cluster }: Stage): string | undefined {
  return storageClasses(cluster.file.cluster).length === 0
    ? 'it needs --keep-stack, and local-path or Longhorn'
    : undefined;
}

/** Longhorn comes first, since its volume moves with the pod. */
async function beginWriting(stage: Stage): Promise<string> {
  const name = storageClasses(stage.cluster.file.cluster).includes('longhorn') ? 'longhorn' : 'local-path';

  return `a pod on ${await startWriter(stage, name)} writes a line to a claim of ${name} each second`;
}

async function checkWrittenLog(stage: Stage): Promise<string> {
  await assertLogIsWhole(stage);

  return 'the log that a pod has written throughout has the checksum that it should';
}

async function keepFilesThroughReboots(stage: Stage): Promise<string> {
  const seen: string[] = [];

  for (const name of storageClasses(stage.cluster.file.cluster))
    seen.push(`a file on a claim of ${name} has outlived a reboot of ${await rebootWithClaim(stage, name)}`);

  return seen.join('; ');
}

async function backUp({ cluster, witness }: Stage): Promise<string> {
  await putSecret(witness, 'before');
  const { location } = jsonOf(await cluster.ichor(['backup', '--to', 'backups', '--output', 'json']));
  await cluster.ichor(['backup', 'verify', location]);
  assert.ok(
    readFileSync(resolve(cluster.outside.folder, location), 'latin1').startsWith('age-encryption.org/v1\n'),
    'the backup is not encrypted',
  );
  await putSecret(witness, 'after');
  cluster.progress.backup = location;

  return 'an encrypted file was written; the restore tests its content';
}

async function restore({ cluster, witness }: Stage): Promise<string> {
  // A restore on spare machines is how a new Talos minor gets tested.
  const consents = ['overwrite:etcd', 'skip:untested-talos', ...cluster.controlPlanes.map((name) => `erase:${name}`)];
  await cluster.ichor(['restore', cluster.progress.backup ?? '', '--yes', '--confirm', consents.join(',')]);
  await cluster.eventually(async () => {
    for (const node of cluster.controlPlanes)
      assert.ok(
        at(await witness.get(SECRET, node), 'data', 'value') === btoa('before'),
        `${node} does not serve the Secret as it was at the backup`,
      );
  });

  return 'a Secret that was changed after the backup has its earlier value on every control plane';
}

/** The target is saved first, so that a resumed run never asks for a downgrade. */
async function upgrade(stage: Stage, part: 'talos' | 'kubernetes'): Promise<void> {
  Object.assign(stage.cluster.progress.versions, { [part]: stage.upgrades[part] });
  stage.cluster.saveProgress();
  stage.cluster.writeFile();
  await apply(stage);
}

/** The cluster is the run's own, so the run consents to its outages. */
async function apply({ cluster, confirmFlags }: Stage, ...flags: readonly string[]): Promise<void> {
  const reboots = cluster.controlPlanes.map((name) => `reboot:${name}`).join(',');
  await cluster.ichor(['apply', '--yes', ...flags, '--confirm', reboots, ...confirmFlags]);
}

function putSecret(witness: Witness, value: string): Promise<void> {
  const metadata = { name: 'in-backup', namespace: 'default' };
  return witness.put(SECRET, { apiVersion: 'v1', kind: 'Secret', metadata, data: { value: btoa(value) } });
}

function assertIs(what: string, actual: unknown, expected: string | number): void {
  assert.ok(actual === expected, `${what} is ${String(actual)}, and should be ${expected}`);
}
