/** What a node runs with, as talosctl and kubectl show it. Nothing here reads the machine config, or asks Ichor. */
import { createHash } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { VM } from '../cluster/site.ts';
import { at, listAt } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';
import type { Sample } from './sample.ts';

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
/** The services that run in containers, and so keep the files of /etc that were mounted at their start. */
const SERVICES: ReadonlySet<string> = new Set(['kubelet', 'etcd']);

export async function takeSnapshot(lab: Lab, node: string, samples: readonly Sample[]): Promise<Snapshot> {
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

  return Object.fromEntries([...objects, ...parts.flat(), ...(await uses(lab, node, samples))]);
}

async function uses(lab: Lab, node: string, samples: readonly Sample[]): Promise<Entries> {
  const entries: Entries[number][] = [];
  for (const { name, use } of samples) if (use !== undefined) entries.push([`use ${name}`, await use(lab, node)]);

  return entries;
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

    for (const [key, value] of await mountedFiles(talosctl, program, line.split(/ +/)[1] ?? ''))
      seen.set(key, (seen.get(key) ?? new Set<string>()).add(value));
  }

  return [...entries, ...[...seen].map(([key, texts]) => [key, [...texts].sort().join(' | ')] as const)];
}

/** The files of /etc as a process sees them. A mounted folder has the host's files, and is left out. */
async function mountedFiles(talosctl: Talosctl, program: string, pid: string): Promise<Entries> {
  const entries: Entries[] = [];

  for (const path of await mountsOf(talosctl, program, pid)) {
    const text = await talosctl('read', `/proc/${pid}/root${path}`).catch(unlessMissing);
    const compared = path === '/etc/hosts' ? await outdatedHostEntries(talosctl, text) : text;
    entries.push(contentOf(`process ${program} ${path}`, compared));
  }

  return entries.flat();
}

async function mountsOf(talosctl: Talosctl, program: string, pid: string): Promise<readonly string[]> {
  // A pod's other files of /etc are the pod's own.
  if (program === 'coredns') return ['/etc/resolv.conf'];
  if (!SERVICES.has(program)) return [];

  const mounts = (await talosctl('read', `/proc/${pid}/mountinfo`).catch(unlessMissing)).split('\n');
  const paths = mounts.map((line) => line.split(' ')[4] ?? '').filter((path) => path.startsWith('/etc/'));

  return program === 'kubelet' ? [...new Set([...paths, '/etc/nfsmount.conf'])] : paths;
}

/** A service finds a name that its copy lacks through host DNS, so only the entries that the host has dropped count. */
async function outdatedHostEntries(talosctl: Talosctl, copy: string): Promise<string> {
  const entriesOf = (text: string): readonly string[] => text.split('\n').map((line) => line.split(/\s+/).join(' '));
  const ofHost = entriesOf(await talosctl('read', '/etc/hosts'));

  return entriesOf(copy)
    .filter((entry) => !ofHost.includes(entry))
    .join('\n');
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
  if (/no such file|must be a regular file/.test(String(reason))) return '';
  throw reason;
}
