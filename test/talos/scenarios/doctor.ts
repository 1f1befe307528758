/**
 * Faults that are made on the real cluster behind Ichor's back. The first cause that `ichor doctor` names must be the true one, and it must
 * find nothing once its advice was followed. Each report is kept in tmp/scenarios/reports/; test/fixtures/doctor/ has copies.
 */
import { cpSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect } from 'vitest';
import { addressOf, SITE } from '../cluster/site.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';
import { ADVICE, faultsIn, followAdvice, spreadDnsIfAdvised, type DoctorFault } from '../lab/advice.ts';
import type { Cause } from '../../../src/health/diagnose.ts';
import { expectSameCause } from '../lab/without-file.ts';
import { runStages } from '../lab/stages.ts';

export type Undo = () => unknown;

export const doctorNetwork: Scenario = {
  name: 'doctor-network',
  makesFaults: true,
  title: 'the doctor names faults of DNS, gateway, registry, image, firewall and MTU, a cordon and a dead node',
  on: { controlPlanes: 1, workers: 1 },
  isRealOnly: true,
  async run(lab) {
    await expectFirst(lab, 'healthy', undefined);
    const withPod = (image: string, make: () => Undo) => async (): Promise<Undo> => {
      const undo = make();
      await kubectl(lab, 'run', 'probe', `--image=${image}`, '--image-pull-policy=Always', '--', 'sleep', '600');
      return async () => [undo(), await kubectl(lab, 'delete', 'pod', 'probe', '--force')];
    };
    const route = (verb: string): string =>
      lab.real.inNetworkOf('w-1', ...`ip route ${verb} default via 10.5.0.9 metric 1`.split(' '));
    const closed = (rule: string) => () => filter(lab, 'w-1', 'output', rule);

    await expectCause(
      lab,
      'dns-fails w-1',
      withPod('busybox', closed(`ip daddr ${SITE.nameservers[0]}/24 udp dport 53 drop`)),
    );
    await expectCause(
      lab,
      'gateway-unreachable w-1',
      withPod('busybox', () => (route('add'), () => route('delete'))),
    );
    await expectCause(
      lab,
      'registry-unreachable w-1',
      withPod('busybox', closed('tcp dport 5000 reject with tcp reset')),
    );
    await expectCause(
      lab,
      'image-not-found w-1',
      withPod('busybox:no-such-tag', () => () => {}),
    );
    await expectCause(lab, 'port-blocked cp-1', async () =>
      filter(lab, 'cp-1', 'input', `ip saddr ${addressOf('w-1')} tcp dport 6443 drop`),
    );
    await expectCause(lab, 'mtu-too-large', async () => {
      // The switch's ports stay at 1500, and only new connections use the larger size.
      const setMtu = (mtu: string): void =>
        lab.nodes.forEach((node) => lab.real.inNetworkOf(node, 'ip', 'link', 'set', 'eth0', 'mtu', mtu));
      setMtu('9000');
      await talosctl(lab, 'w-1', 'service', 'kubelet', 'restart');
      return () => setMtu('1500');
    });
    await expectCause(lab, 'node-cordoned w-1', async () => void (await kubectl(lab, 'cordon', 'w-1')));
    await expectCause(lab, 'node-down w-1', async () => (await lab.real.kill('w-1'), () => lab.machines.start('w-1')));
  },
};

export const doctorSettings: Scenario = {
  name: 'doctor-settings',
  minutes: 35,
  makesFaults: true,
  title: 'the doctor names bad arguments of kubelet, API server and etcd, a full etcd, and a pod that is rejected',
  on: { controlPlanes: 1, workers: 1 },
  isRealOnly: true,
  async run(lab) {
    const kubelet = (extraArgs: object) => () => patchArguments(lab, 'w-1', 'kubelet', extraArgs);
    const plane = (part: 'apiServer' | 'etcd', extraArgs: object) => () => patchArguments(lab, 'cp-1', part, extraArgs);

    const stages = {
      kubeletArgument: () => expectCause(lab, 'kubelet-bad-setting w-1', kubelet({ 'max-pods': 'many' })),
      servingCertificate: () =>
        expectCause(lab, 'serving-certificate-pending w-1', kubelet({ 'rotate-server-certificates': 'true' })),
      apiServerArgument: () =>
        expectCause(lab, 'control-plane-bad-argument cp-1', plane('apiServer', { 'no-such-flag': 'true' })),
      // No API server has authorized Talos since the boot, so it has no status of the pod.
      async apiServerArgumentAtBoot() {
        await plane('apiServer', { 'no-such-flag': 'true' })();
        await lab.real.reboot('cp-1');
        await expectCause(lab, 'control-plane-bad-argument cp-1', async () => undefined, 'bad-argument-at-boot');
      },
      etcdArgument: () => expectCause(lab, 'etcd-bad-argument cp-1', plane('etcd', { 'no-such-flag': 'true' })),
      async etcdQuota() {
        await plane('etcd', { 'quota-backend-bytes': '100000' })();
        // The quota is a hand edit, so the advice is to undo it.
        await followAdvice(lab, await expectFirst(lab, 'etcd-full', 'etcd-full'), ADVICE['etcd-bad-argument']);
        await expectFirst(lab, 'after-etcd-full', undefined);
      },
      async rejectedPod() {
        const remove = await createRejectedWorkload(lab);
        await expectCause(lab, 'pod-security', async () => undefined);
        await remove();
      },
    };
    await runStages(lab, stages, undefined, async () => {});
  },
};

export const doctorFirstDay: Scenario = {
  name: 'doctor-first-day',
  makesFaults: true,
  title: 'the doctor names what a new cluster lacks, a closed etcd port and a lost quorum',
  on: { isBlank: true, controlPlanes: 3, workers: 0 },
  isRealOnly: true,
  async run(lab) {
    const good = lab.file;
    lab.edit((file) => (file.network['cni'] = 'none'));
    await expectFirst(lab, 'in-maintenance', 'in-maintenance cp-1 cp-2 cp-3');

    await sendConfigs(lab, '--insecure');
    const waiting = await expectFirst(lab, 'etcd-not-bootstrapped', 'etcd-not-bootstrapped');
    await followAdvice(lab, waiting, ADVICE['etcd-not-bootstrapped']);
    await expectFirst(lab, 'cni-missing', 'cni-missing cp-1 cp-2 cp-3');
    lab.write(good);
    await sendConfigs(lab);
    await lab.ichor('apply --yes');

    await expectCause(
      lab,
      'port-blocked cp-3',
      async () => filter(lab, 'cp-3', 'input', 'tcp dport 2380 drop'),
      'etcd-port-blocked',
    );
    const others = ['cp-2', 'cp-3'];
    await Promise.all(others.map((node) => lab.real.kill(node)));
    await lab.wait(20_000);
    await expectFirst(lab, 'no-quorum', 'node-down cp-2 cp-3');
    await Promise.all(others.map((node) => lab.machines.start(node)));
    await expectFirst(lab, 'healthy-again', undefined);
  },
};

export async function createRejectedWorkload(lab: Lab): Promise<Undo> {
  const container = { name: 'agent', image: 'busybox', command: ['sleep', '3600'] };
  const template = { metadata: { labels: { app: 'agent' } }, spec: { hostPID: true, containers: [container] } };
  const spec = { selector: { matchLabels: { app: 'agent' } }, template };
  await lab.witness.put('', { apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name: 'agent' }, spec });

  return async () => {
    await kubectl(lab, 'delete', 'deployment/agent');
    await kubectl(lab, 'label', 'namespace/default', 'pod-security.kubernetes.io/enforce-');
  };
}

/** The rule, then the nodes. */
type Expected = DoctorFault | `${DoctorFault} ${string}`;

/** `make` returns the manual work, which is done only if the advice asks for it. */
async function expectCause(
  lab: Lab,
  cause: Expected,
  make: () => Promise<Undo | undefined>,
  name = cause.replace(/ .*/, ''),
): Promise<void> {
  const undo = await make();
  const [, advice = {}] = Object.entries(ADVICE).find(([fault]) => fault === cause.split(' ')[0]) ?? [];
  await followAdvice(lab, await expectFirst(lab, name, cause), advice, undo);
  await expectFirst(lab, `after-${name}`, undefined);
}

/** The kubelet waits up to five minutes before it starts a crashed controller again. */
const PATIENCE_MS = 330_000;

/** A fault takes a while to show, and to pass. */
async function expectFirst(lab: Lab, name: string, cause: Expected | undefined): Promise<Cause | undefined> {
  const report = join(lab.real.folder, 'report.json');
  const wanted = cause ?? 'nothing';
  let first = '';
  let found: Cause | undefined;

  for (const until = Date.now() + PATIENCE_MS; !first.startsWith(wanted) && Date.now() < until;) {
    await lab.wait(5_000);
    await lab.start('doctor --report report.json').ended;
    [found] = faultsIn(readFileSync(report, 'utf8'));
    first = found === undefined ? 'nothing' : [found.rule, ...found.nodes].join(' ');
    if (cause === undefined) await spreadDnsIfAdvised(lab, found);
  }

  cpSync(report, resolve(`tmp/scenarios/reports/${name}.json`));
  expect.soft(first.slice(0, wanted.length), name).toBe(wanted);
  if (cause !== undefined || name === 'healthy') await expectSameCause(lab, found, name);
  return found;
}

export function filter(lab: Lab, node: string, hook: string, rule: string): Undo {
  const chain = `add table ip fault; add chain ip fault one { type filter hook ${hook} priority -300; }`;
  lab.real.inNetworkOf(node, 'nft', `${chain}; add rule ip fault one ${rule}`);
  return () => lab.real.inNetworkOf(node, 'nft', 'delete table ip fault');
}

/** From Talos 1.14 on, the kubelet and the API server have documents of their own. */
export function patchArguments(
  lab: Lab,
  node: string,
  part: 'kubelet' | 'apiServer' | 'etcd',
  extraArgs: object,
): Promise<Undo> {
  if (part === 'etcd' || lab.file.talos.startsWith('v1.13.'))
    return patch(
      lab,
      node,
      { [part === 'kubelet' ? 'machine' : 'cluster']: { [part]: { extraArgs } } },
      part === 'etcd',
    );
  return patch(lab, node, {
    apiVersion: 'v1alpha1',
    kind: part === 'kubelet' ? 'KubeletConfig' : 'KubeAPIServerConfig',
    extraArgs,
  });
}

export async function patch(lab: Lab, node: string, change: object, needsReboot = false): Promise<Undo> {
  const send = async (...args: readonly string[]): Promise<void> => {
    await lab.eventually(() => talosctl(lab, node, ...args, `--mode=${needsReboot ? 'staged' : 'no-reboot'}`));
    if (needsReboot) await lab.real.reboot(node);
  };
  lab.writeFile(
    'before.yaml',
    await talosctl(lab, node, 'get', 'machineconfig', 'v1alpha1', '--output=jsonpath={.spec}'),
  );
  await send('patch', 'machineconfig', `--patch=${JSON.stringify(change)}`);

  return () => send('apply-config', '--file=before.yaml');
}

async function sendConfigs(lab: Lab, ...flags: readonly string[]): Promise<void> {
  await lab.ichor('render --to configs');
  for (const node of lab.nodes) await talosctl(lab, node, 'apply-config', ...flags, `--file=configs/${node}.yaml`);
}

export function talosctl(lab: Lab, node: string, ...args: readonly string[]): Promise<string> {
  return lab.real.output('timeout', '60', 'talosctl', '-e', addressOf(node), '-n', addressOf(node), ...args);
}

export function kubectl(lab: Lab, ...args: readonly string[]): Promise<string> {
  return lab.real.output('kubectl', '--request-timeout=20s', ...args);
}
