/** What a node runs with, as talosctl and kubectl show it. Nothing here reads the machine config, or asks Ichor. */
import { createHash } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { VM } from '../cluster/site.ts';
import { at, listAt } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';

/** One value for each key, such as `LinkStatuses/eth0.mtu`, `/proc/sys/vm/swappiness` or `process kubelet --v`. */
export type Snapshot = Readonly<Record<string, string>>;
type Entries = readonly (readonly [key: string, value: string])[];

const RESOURCES =
  `LinkStatuses AddressStatuses RouteStatuses ResolverStatuses TimeServerStatuses EthernetStatuses NfTablesChains HostDNSConfigs
  KernelParamStatuses LoadedKernelModules KubePrismStatuses KmsgLogConfigs CertSANs KubernetesAccessConfigs Services`.split(
    /\s+/,
  );
const FOLDERS = ['/etc', '/system/config', '/system/resolved', '/var/lib/kubelet/seccomp', '/usr/lib/udev/rules.d'];
const PROGRAMS = /\/(kubelet|etcd|kube-(?:apiserver|controller-manager|scheduler|proxy)|coredns)(?:[-.][\w.]+)? (-.*)$/;
/** The files that a program gets when it starts. */
const MOUNTED: Readonly<Record<string, string>> = { kubelet: '/etc/nfsmount.conf', coredns: '/etc/resolv.conf' };

export async function takeSnapshot(lab: Lab, node: string): Promise<Snapshot> {
  const talosctl = (...args: readonly string[]): Promise<string> =>
    lab.real.output(
      'timeout',
      '90',
      'talosctl',
      '-e',
      lab.real.addressOf(node),
      '-n',
      lab.real.addressOf(node),
      ...args,
    );
  await lab.eventually(() => expectStaticPodsMirrored(lab, node, talosctl), 3 * 60_000);
  // The pod of `kernelValues` must not be among the pods.
  const objects = await kubernetes(lab, node);
  const parts = await Promise.all([
    resources(talosctl),
    files(talosctl, lab.folder),
    processes(talosctl),
    kernelValues(lab, node),
  ]);
  return Object.fromEntries([...objects, ...parts.flat()]);
}

type Talosctl = (...args: readonly string[]) => Promise<string>;

async function resources(talosctl: Talosctl): Promise<Entries> {
  const entries: Entries[] = [];
  for (const type of RESOURCES)
    for (const one of await resourcesOf(talosctl, type))
      entries.push(flatten(`${type}/${String(at(one, 'metadata', 'id'))}`, at(one, 'spec')));
  return entries.flat();
}

async function resourcesOf(talosctl: Talosctl, type: string): Promise<readonly unknown[]> {
  const text = await talosctl('get', type, '--output', 'json');
  return JSON.parse(`[${text.replaceAll('\n}\n{', '},{')}]`);
}

/** The kubelet polls for static pods, and updates their copies in the API up to a minute later. */
async function expectStaticPodsMirrored({ witness }: Lab, node: string, talosctl: Talosctl): Promise<void> {
  const commandOf = (pod: unknown): unknown => at(pod, 'spec', 'containers', 0, 'command');
  const pods = await witness.get(`/api/v1/namespaces/kube-system/pods?fieldSelector=spec.nodeName=${node}`);
  const mirrored = listAt(pods, 'items').filter(
    (pod) => at(pod, 'metadata', 'annotations', 'kubernetes.io/config.mirror') !== undefined,
  );
  const wanted = (await resourcesOf(talosctl, 'StaticPods')).map((one) => commandOf(at(one, 'spec')));
  expect(new Set(mirrored.map(commandOf))).toEqual(new Set(wanted));
  expect(mirrored.filter((pod) => at(pod, 'status', 'phase') !== 'Running')).toEqual([]);
}

async function files(talosctl: Talosctl, scratch: string): Promise<Entries> {
  const entries: Entries[] = [];
  for (const folder of FOLDERS) {
    const copy = mkdtempSync(join(scratch, 'snapshot-'));
    await talosctl('copy', folder, copy).catch(unlessMissing);
    for (const name of readdirSync(copy, { recursive: true, encoding: 'utf8' }))
      if (statSync(join(copy, name), { throwIfNoEntry: false })?.isFile() === true)
        entries.push(contentOf(`file ${join(folder, name)}`, readFileSync(join(copy, name), 'utf8')));
    rmSync(copy, { recursive: true });
  }
  return entries.flat();
}

async function processes(talosctl: Talosctl): Promise<Entries> {
  const entries: Entries[number][] = [];
  const seen = new Map<string, Set<string>>();
  for (const line of (await talosctl('processes')).split('\n')) {
    const [, program = '', args] = PROGRAMS.exec(line.trim()) ?? [];
    if (args === undefined) continue;
    entries.push(...argumentsOf(`process ${program}`, args.split(/ (?=--)/)));
    const [path, pid] = [MOUNTED[program], line.split(/ +/)[1]];
    if (path === undefined) continue;
    const text = await talosctl('read', `/proc/${pid}/root${path}`).catch(unlessMissing);
    for (const [key, value] of contentOf(`process ${program} ${path}`, text))
      seen.set(key, (seen.get(key) ?? new Set<string>()).add(value));
  }
  return [...entries, ...[...seen].map(([key, texts]) => [key, [...texts].sort().join(' | ')] as const)];
}

async function kubernetes({ witness }: Lab, name: string): Promise<Entries> {
  const node = await witness.get(`/api/v1/nodes/${name}`);
  const pods = await witness.get(`/api/v1/namespaces/kube-system/pods?fieldSelector=spec.nodeName=${name}`);
  return [
    ...['labels', 'annotations'].flatMap((field) => flatten(`Node.${field}`, at(node, 'metadata', field))),
    ...['capacity', 'allocatable'].flatMap((field) => flatten(`Node.${field}`, at(node, 'status', field))),
    ...listAt(node, 'spec', 'taints').flatMap((taint) => flatten(`Node.taints.${String(at(taint, 'key'))}`, taint)),
    ...flatten('kubelet', at(await witness.get(`/api/v1/nodes/${name}/proxy/configz`), 'kubeletconfig')),
    ...listAt(pods, 'items')
      .filter((pod) => at(pod, 'status', 'phase') === 'Running')
      .flatMap((pod) => listAt(pod, 'spec', 'containers'))
      .flatMap((container) => {
        const key = `pod ${String(at(container, 'name'))}`;
        const words = ['command', 'args'].flatMap((field) => listAt(container, field)).map(String);
        return [
          ...argumentsOf(key, words),
          ...['image', 'env', 'resources'].flatMap((field) => flatten(`${key} ${field}`, at(container, field))),
        ];
      }),
  ];
}

/** A container shares all but its network's values with this computer. */
const VALUES_OF_CONTAINER = '/proc/sys/net';
const VALUES_OF_VM =
  '/proc/sys /sys/module/*/parameters /sys/kernel/mm/transparent_hugepage/[de]* /sys/kernel/mm/ksm /sys/kernel/mm/hugepages/*/nr_hugepages ' +
  '/sys/block/sd?/queue/scheduler /sys/block/sd?/queue/read_ahead_kb /sys/block/sd?/queue/nomerges';

/** A pod reads these thousands of files at once. */
async function kernelValues(lab: Lab, nodeName: string): Promise<Entries> {
  const kubectl = (...args: readonly string[]): Promise<string> =>
    lab.real.output('kubectl', '--namespace=kube-system', ...args);
  const paths = nodeName === VM.name ? VALUES_OF_VM : VALUES_OF_CONTAINER;
  const script = `grep -rs '' ${paths}; ip link | busybox sed -n 's/^[0-9]*: \\([^:@]*\\).* qdisc \\([^ ]*\\).*/qdisc \\1:\\2/p'`;
  const containers = [{ name: 'snapshot', image: 'busybox', command: ['sh', '-c', script] }];
  const spec = { nodeName, hostNetwork: true, tolerations: [{ operator: 'Exists' }], containers };
  await kubectl('delete', 'pod/snapshot', '--ignore-not-found');
  await kubectl('run', 'snapshot', '--image=busybox', '--restart=Never', `--overrides=${JSON.stringify({ spec })}`);
  await kubectl('wait', 'pod/snapshot', '--for=jsonpath={.status.phase}=Succeeded', '--timeout=5m');
  const lines = (await kubectl('logs', 'snapshot')).split('\n');
  await kubectl('delete', 'pod/snapshot', '--wait=false');
  return lines.flatMap((line) => {
    const [, key, value = ''] = /^(.+?):(.*)$/.exec(line) ?? [];
    return key === undefined ? [] : [[key, value] as const];
  });
}

function argumentsOf(key: string, words: readonly string[]): Entries {
  const flags = words.filter((word) => word.startsWith('--')).map((word) => word.split(/=(.*)/s));
  return [
    [key, words.filter((word) => !word.startsWith('--')).join(' ')],
    ...flags.map(([name, value = '']) => [`${key} ${name}`, value] as const),
  ];
}

function flatten(key: string, value: unknown): Entries {
  if (value === undefined) return [];
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return [[key, JSON.stringify(value)]];
  return Object.entries(value).flatMap(([name, own]) => flatten(`${key}.${name}`, own));
}

/** Keys and certificates are long, and stay out of the report. A resolv.conf is split, since two settings meet in it. */
function contentOf(key: string, text: string): Entries {
  if (!key.endsWith('resolv.conf'))
    return [[key, text.length <= 200 ? text : createHash('sha256').update(text).digest('hex').slice(0, 12)]];
  const lines = text.split('\n');
  return ['nameserver', 'search'].map((word) => [`${key} ${word}`, lines.filter((one) => one.startsWith(word)).join()]);
}

function unlessMissing(reason: unknown): string {
  if (/no such file/.test(String(reason))) return '';
  throw reason;
}
