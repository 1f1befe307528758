/** Runs one probe against one node, through its Talos API or its Node object. */
import { assertNever, messageOf } from '../../base/errors.ts';
import { describeProbe, matchesPciProbe, missingDeviceText, type NodeProbe } from '../../catalog/probes/probe.ts';
import type { ConfigMap, KubernetesNode, NamespacedName } from '../../kubernetes/port.ts';
import { isInside } from '../../spec/ip.ts';
import { parseDuration } from '../../talos/values/sizes.ts';
import { volumeStatusKind } from '../../talos-api/resources/volumes.ts';
import { readOne } from '../../talos-api/resources/kind.ts';
import { fails, holds, unseen, waits, unreadInKubernetes, type ProbeAnswer } from './answer.ts';
import type { NodeReader } from './node-reader.ts';
import { askGate } from './gate.ts';
import { judgeProvisionerPath } from './provisioner-path.ts';

export interface ProbeTarget {
  readonly reader: NodeReader;
  /** The Node object, or the reason why there is none. */
  kubernetesNode(): Promise<KubernetesNode | string>;
  /** Reads a ConfigMap. Rejects if Kubernetes does not answer. */
  configMap(place: NamespacedName): Promise<ConfigMap | undefined>;
}

/** A failed call becomes a failing answer with the reason. */
export async function askNode(probe: NodeProbe, node: ProbeTarget, signal: AbortSignal): Promise<ProbeAnswer> {
  try {
    return await ask(probe, node);
  } catch (reason) {
    signal.throwIfAborted();
    return fails(`${describeProbe(probe)}: could not be checked: ${messageOf(reason)}`);
  }
}

async function ask(probe: NodeProbe, node: ProbeTarget): Promise<ProbeAnswer> {
  switch (probe.kind) {
    case 'allocatable':
    case 'node-label':
    case 'node-address':
      return askNodeObject(probe, await node.kubernetesNode());
    case 'provisioner-path':
      return askProvisioner(probe, node);
    case 'gate':
      return askGate(probe.gate, node.reader);
    case 'extension':
    case 'service':
      return askImage(probe, node.reader);
    case 'kernel-module':
    case 'kernel-argument':
    case 'sysctl':
    case 'kernel-log':
    case 'pci-driver':
      return askKernel(probe, node.reader);
    case 'file':
    case 'file-content':
      return askFile(probe, node.reader);
    case 'watchdog':
      return askWatchdog(probe, node.reader);
    case 'link':
    case 'link-address':
      return askLink(probe, node.reader);
    case 'resource':
    case 'volume':
      return askResource(probe, node.reader);
    default:
      return assertNever(probe);
  }
}

type ProbeOfKind<Kind extends NodeProbe['kind']> = Extract<NodeProbe, { readonly kind: Kind }>;

function passOrFail(probe: NodeProbe, isMet: boolean, otherwise: string): ProbeAnswer {
  return isMet ? holds(describeProbe(probe)) : fails(otherwise);
}

async function askImage(probe: ProbeOfKind<'extension' | 'service'>, reader: NodeReader): Promise<ProbeAnswer> {
  if (probe.kind === 'extension') {
    const { extensions } = await reader.image();
    const found = extensions.find(({ name }) => name === probe.name);
    return found === undefined
      ? fails(`the extension ${probe.name} is not on the node`)
      : holds(`the ${probe.name} extension is installed (version ${found.version})`);
  }

  const service = (await reader.services()).find(({ id }) => id === probe.id);
  if (service === undefined) return fails(`there is no service ${probe.id}`);
  if (service.state !== 'Running') return fails(`${probe.id} is ${service.state}: ${service.message}`);

  return service.health === 'unhealthy'
    ? fails(`${probe.id} is unhealthy: ${service.message}`)
    : holds(describeProbe(probe));
}

async function askKernel(
  probe: ProbeOfKind<'kernel-module' | 'kernel-argument' | 'sysctl' | 'kernel-log' | 'pci-driver'>,
  reader: NodeReader,
): Promise<ProbeAnswer> {
  switch (probe.kind) {
    case 'kernel-module': {
      const name = probe.name.replaceAll('-', '_');
      // A built-in driver is not listed as a loaded module, but appears in sysfs.
      const isThere = (await reader.modules()).has(name) || (await reader.file(`/sys/module/${name}`)) !== undefined;
      return passOrFail(probe, isThere, `the kernel module ${probe.name} is not loaded`);
    }
    case 'kernel-argument':
      return passOrFail(
        probe,
        (await reader.kernelArgs()).includes(probe.argument),
        `the running command line has no ${probe.argument}`,
      );
    case 'sysctl': {
      const found = (await reader.params()).find(({ id }) => sameSysctl(id, probe.key));
      if (found === undefined) return fails(`sysctl ${probe.key} is not set`);

      return passOrFail(
        probe,
        found.current === probe.value,
        `sysctl ${probe.key} is ${found.current}, not ${probe.value}`,
      );
    }
    case 'kernel-log': {
      const pattern = new RegExp(probe.pattern);
      const line = (await reader.kernelLog()).find((candidate) => pattern.test(candidate));
      return line === undefined
        ? unseen(`the kernel log does not show ${probe.says}, but the line may have been overwritten`)
        : holds(describeProbe(probe));
    }
    case 'pci-driver':
      return askPci(probe, reader);
  }
}

async function askPci(probe: ProbeOfKind<'pci-driver'>, reader: NodeReader): Promise<ProbeAnswer> {
  const all = await reader.pciDevices();
  const devices = all.filter((device) => matchesPciProbe(probe, device));
  const [first] = devices;

  // An empty list may be one that Talos has not filled yet.
  if (first === undefined)
    return {
      kind: 'fails',
      text: `there is ${missingDeviceText(probe)}`,
      isLasting: all.length > 0 ? true : undefined,
    };

  if (probe.driver === undefined || devices.some(({ driver }) => driver === probe.driver))
    return holds(describeProbe(probe));

  const bound =
    first.driver === ''
      ? `has no driver; it needs ${probe.driver}`
      : `is bound to ${first.driver}, not to ${probe.driver}`;

  return fails(`the PCI device ${first.address} ${bound}`);
}

/** True if a Talos resource id (`proc.sys.vm.nr_hugepages`) names this sysctl (`vm.nr_hugepages`). Either may use `/` instead of dots. */
function sameSysctl(id: string, key: string): boolean {
  return id.replace(/^proc\.sys\./, '').replaceAll('/', '.') === key.replaceAll('/', '.');
}

async function askFile(probe: ProbeOfKind<'file' | 'file-content'>, reader: NodeReader): Promise<ProbeAnswer> {
  if ((await reader.file(probe.path)) === undefined) return fails(`${probe.path} does not exist`);
  if (probe.kind === 'file') return holds(describeProbe(probe));

  const bytes = await reader.session.readFile(probe.path, reader.options);
  const content = new TextDecoder().decode(bytes).trim();

  return passOrFail(
    probe,
    content === probe.content,
    `${probe.path} says ${content.slice(0, 80)}, not ${probe.content}`,
  );
}

/** Checks the running timer in sysfs, not its config in Talos. */
async function askWatchdog({ device, timeout }: ProbeOfKind<'watchdog'>, reader: NodeReader): Promise<ProbeAnswer> {
  const read = async (name: string): Promise<string | undefined> => {
    const path = `/sys/class/watchdog/${device}/${name}`;
    if ((await reader.file(path)) === undefined) return undefined;
    return new TextDecoder().decode(await reader.session.readFile(path, reader.options)).trim();
  };
  const state = await read('state');
  if (state === undefined) return fails(`there is no watchdog ${device}: specify its kernel module under \`driver\``);
  if (state !== 'active') return fails(`${device} is ${state}: nothing will reboot the machine if Talos hangs`);

  const wanted = Number((parseDuration(timeout) ?? 0n) / 1_000_000_000n);
  const running = Number(await read('timeout'));
  const left = await read('timeleft');
  const text = `${device} is active and reboots the machine if Talos stops responding for ${running} s`;
  if (!(running >= wanted && running < 2 * wanted)) return fails(`${text}, but the cluster file specifies ${timeout}`);

  return holds(left === undefined ? text : `${text} (${left} s left)`);
}

async function askLink(probe: ProbeOfKind<'link' | 'link-address'>, reader: NodeReader): Promise<ProbeAnswer> {
  if (probe.kind === 'link') {
    const link = (await reader.links()).find(({ name }) => name.startsWith(probe.prefix));
    if (link === undefined) return fails(`there is no link ${probe.prefix}…`);
    return passOrFail(probe, link.operationalState !== 'down', `the link ${link.name} is ${link.operationalState}`);
  }

  const { prefix, range } = probe;
  const addresses = (await reader.addresses()).filter(({ linkName }) => linkName.startsWith(prefix));
  const found = addresses.find(({ address }) => range === undefined || isInside(address.split('/')[0] ?? '', range));
  if (found !== undefined) return holds(`the link ${found.linkName} has the address ${found.address}`);

  const has = addresses.length === 0 ? 'no address' : `${addresses.map(({ address }) => address).join(', ')} only`;
  return fails(`the link ${prefix}… has ${has}${range === undefined ? '' : `, none in ${range}`}`);
}

async function askResource(probe: ProbeOfKind<'resource' | 'volume'>, reader: NodeReader): Promise<ProbeAnswer> {
  if (probe.kind === 'volume') {
    const volume = await readOne(reader.session, volumeStatusKind, probe.id, reader.options);
    if (volume === undefined) return fails(`there is no volume ${probe.id}`);
    return passOrFail(probe, volume.phase === 'ready', `the volume ${probe.id} is not ready (${volume.phase})`);
  }

  const { namespace, type, id } = probe;
  const found = await reader.session.getResource({ namespace, type, id }, reader.options);
  return passOrFail(probe, found !== undefined, `${type.split('.')[0] ?? type} ${id} does not exist`);
}

async function askProvisioner(probe: ProbeOfKind<'provisioner-path'>, node: ProbeTarget): Promise<ProbeAnswer> {
  const object = await node.kubernetesNode();
  if (typeof object === 'string') return fails(`${describeProbe(probe)}: could not be checked: ${object}`);

  const { namespace, configMap: name, volume } = probe;
  const [config, mounts] = await Promise.all([
    node.configMap({ namespace, name }).catch(messageOf),
    node.reader.mounts(),
  ]);
  if (typeof config === 'string') return unreadInKubernetes(`${describeProbe(probe)}: could not be checked: ${config}`);

  const mountedAt = mounts.find((mount) => mount.volume === volume)?.target;
  return judgeProvisionerPath(probe, { nodeName: object.name, config, mountedAt });
}

function askNodeObject(
  probe: ProbeOfKind<'allocatable' | 'node-label' | 'node-address'>,
  node: KubernetesNode | string,
): ProbeAnswer {
  if (typeof node === 'string') return fails(`${describeProbe(probe)}: could not be checked: ${node}`);
  switch (probe.kind) {
    case 'allocatable': {
      const amount = node.allocatable[probe.resource];
      if (amount !== undefined && amount !== '0') return holds(`the Node offers ${amount} ${probe.resource}`);
      return waits(`the Node does not offer ${probe.resource}: a device plugin in the cluster must advertise it`);
    }
    case 'node-label': {
      const label = probe.anyOf.find((key) => key in node.labels);
      if (label !== undefined) return holds(`the Node has the label ${label}`);
      const { setBy = 'node-feature-discovery in the cluster' } = probe;
      return waits(`the Node has no label ${probe.anyOf[0] ?? ''}: ${setBy} sets it`);
    }
    case 'node-address': {
      const stray = node.internalIps.find((ip) => !ip.includes(':') && !isInside(ip, probe.range));
      return passOrFail(
        probe,
        stray === undefined && node.internalIps.length > 0,
        `the Node has ${stray ?? 'no address'}, but needs an address in ${probe.range}`,
      );
    }
  }
}
