/** Builds the model of one node, expanding short forms such as `disk: nvme`, `address: 10.0.4.101` and `taints: {x: NoSchedule}`. */
import { withoutUndefined } from '../base/record.ts';
import { isEmptyYaml } from '../base/yaml-text.ts';
import { asStandardYaml } from '../talos/yaml/standard-text.ts';
import type { BootPolicy } from '../catalog/boot.ts';
import { splitPins } from '../catalog/extensions/pins.ts';
import { findBoard } from '../catalog/hardware/boards.ts';
import { byRule } from '../reference/rules/rules.ts';
import { diskPathExpression } from '../talos/disk-path.ts';
import { withMeta } from './assemble-meta.ts';
import { virtualMachineOf } from './assemble-virtual-machine.ts';
import { originAt, withVPrefix, type AssembleInput } from './assembly.ts';
import { withDataDisk } from './data-disk.ts';
import type { Finding } from './finding.ts';
import { parseCidr, parseIp } from './ip.ts';
import { derivedMac } from './made-identity.ts';
import type {
  ClusterNetwork,
  DiskSelector,
  Identity,
  ImageWants,
  Install,
  Link,
  NodeAddress,
  NodeSpec,
  Patch,
  Taint,
  Volume,
} from './model.ts';
import { withNodeValues } from './patch-variables.ts';
import { powerOf } from './power.ts';
import type { DiskInput, LinkInput, NodeInput, VolumeInput } from './schema/node.ts';
import { resolveRelativeToFile, SECRET_HINT } from './secret-reference.ts';
import { isRelativeSize, parseSize } from './size.ts';
import { treeAt, type Path } from './tree.ts';
import { SYSTEM_DISK_LINK, type VirtualMachine } from './virtual-machine.ts';

export interface NodeAssembly extends AssembleInput {
  readonly name: string;
  readonly node: NodeInput;
  readonly network: ClusterNetwork;
  readonly findings: Finding[];
}

const SYSTEM_VOLUMES = ['EPHEMERAL', 'STATE', 'IMAGECACHE', 'META', 'BOOT', 'EFI'];
const DISK_TYPES = ['ssd', 'hdd', 'nvme', 'sd', 'virtio'] as const;
const TAINT_EFFECTS = ['NoSchedule', 'PreferNoSchedule', 'NoExecute'] as const;

export function assembleNode(assembly: NodeAssembly): NodeSpec {
  const { name, node, tree } = assembly;
  if (node.role === undefined) {
    report(assembly, [], {
      rule: 'missing-role',
      message: `node \`${name}\` has no role`,
      hint: 'Write `role: controlplane` or `role: worker`, on the node or on its class.',
    });
  }

  if (typeof node.proxmox?.token === 'string')
    report(assembly, ['proxmox', 'token'], {
      rule: 'secret-as-text',
      message: `\`nodes.${name}.proxmox.token\` is in the cluster file as plain text`,
      hint: SECRET_HINT,
    });

  const spec: NodeSpec = {
    name,
    role: node.role ?? 'worker',
    classes: assembly.classes.get(name) ?? [],
    platform: node.platform ?? 'metal',
    talos: withVPrefix(node.talos ?? assembly.document.talos),
    kubernetes: withVPrefix(node.kubernetes ?? assembly.document.kubernetes),
    address: addressOf(assembly),
    ...unmanagedFlags(node),
    dnsName: node.dnsName,
    rebootMode: node.rebootMode,
    identity: identityOf(assembly),
    // A MAC or selector can match only a physical link, and containers have no physical links.
    link: node.platform === 'container' ? 'eth0' : undefined,
    ...(node.link !== undefined && { link: node.link }),
    links: (node.links ?? []).map((link) => linkOf(withOwnMac(assembly, link))),
    nameservers: node.nameservers ?? [],
    timeservers: node.timeservers ?? [],
    gateway: node.gateway,
    install: installOf(assembly),
    hardware: node.hardware ?? [],
    image: imageOf(node),
    volumes: Object.entries(node.volumes ?? {}).map(([volume, written]) => volumeOf(assembly, volume, written)),
    labels: node.labels ?? {},
    servesLoadBalancers: assembly.loadBalancerNodes.has(name) || undefined,
    annotations: node.annotations ?? {},
    taints: taintsOf(assembly),
    certSANs: node.certSANs ?? [],
    boot: bootOf(node),
    proxmox: node.proxmox && vmOf(node.proxmox, assembly),
    power: node.power && powerOf(node.power, assembly.file),
    notes: node.notes && notesOf(node.notes),
    patches: patchesOf(assembly),
    origin: originAt(tree, ['nodes', name]) ?? { layer: { kind: 'node', name } },
  };

  return withMeta(withNodeValues(spec), node.image ?? {}, assembly.network, (problem) =>
    report(assembly, ['image', 'staticAddress'], problem),
  );
}

function bootOf({ boot = {} }: NodeInput): BootPolicy {
  const { primary, backup, persistent, server, media } = boot;
  return {
    primary,
    backup,
    persistent: persistent === true ? (true as const) : undefined,
    server: server === undefined ? undefined : server.replace(/\/+$/, ''),
    media: media && {
      ...(media.talos !== undefined && { talos: withVPrefix(media.talos) }),
      ...(media.schematic !== undefined && { schematic: media.schematic }),
    },
  };
}

function report(
  assembly: NodeAssembly,
  path: Path,
  problem: Pick<Finding, 'rule' | 'message' | 'hint'> & Partial<Pick<Finding, 'severity'>>,
): void {
  const where = (
    originAt(assembly.tree, ['nodes', assembly.name, ...path]) ?? originAt(assembly.tree, ['nodes', assembly.name])
  )?.where;
  assembly.findings.push({ severity: 'error', ...problem, where, node: assembly.name });
}

function unmanagedFlags({
  address,
  hostname,
}: NodeInput): Pick<NodeSpec, 'hasUnmanagedLinks' | 'hasUnmanagedHostname'> {
  const isUnmanaged = address === 'unmanaged' || (typeof address === 'object' && 'unmanaged' in address);
  return {
    hasUnmanagedLinks: isUnmanaged || undefined,
    hasUnmanagedHostname: hostname === 'unmanaged' ? true : undefined,
  };
}

function addressOf(assembly: NodeAssembly): NodeAddress {
  const written = assembly.node.address;
  if (written === undefined || written === 'dhcp' || written === 'unmanaged') return { kind: 'dhcp' };
  if (typeof written === 'object')
    return { kind: 'reserved', ip: 'reserved' in written ? written.reserved : written.unmanaged };

  const [ip = written, prefix] = written.split('/');
  if (prefix !== undefined) return { kind: 'static', ip, prefix: Number(prefix) };

  const subnet = parseCidr(assembly.network.subnet ?? '');
  const parsed = parseIp(ip);
  if (subnet !== undefined && parsed !== undefined && subnet.ip.kind() === parsed.kind())
    return { kind: 'static', ip, prefix: subnet.prefix };

  const prefixOfKind = parsed?.kind() === 'ipv6' ? 64 : 24;
  const message = `\`nodes.${assembly.name}.address\` ${ip} has no prefix, and there is no \`network.subnet\` of the same IP family`;
  report(assembly, ['address'], {
    rule: 'address-without-prefix',
    message,
    hint: `Set \`network.subnet\`, or write ${ip}/${prefixOfKind}.`,
  });

  return { kind: 'static', ip, prefix: prefixOfKind };
}

function identityOf({ node, document }: NodeAssembly): Identity {
  const { url, vmid } = node.proxmox ?? {};
  const derivedMacs = url === undefined || vmid === undefined ? [] : [derivedMac(document.name, vmid)];
  const macs = node.mac === undefined ? derivedMacs : typeof node.mac === 'string' ? [node.mac] : node.mac;

  return {
    macs: macs.map(canonicalMac),
    uuid: node.uuid === undefined ? undefined : node.uuid.toLowerCase(),
    serial: node.serial,
    vmid: node.proxmox?.vmid,
  };
}

function vmOf(written: NonNullable<NodeInput['proxmox']>, assembly: NodeAssembly): VirtualMachine {
  return virtualMachineOf(written, assembly.file, { cluster: assembly.document.name, macs: identityOf(assembly).macs });
}

function canonicalMac(mac: string): string {
  return mac.toLowerCase().replaceAll('-', ':');
}

/** Replaces the placeholder `mac` in a selector, as in `{hardwareAddr: mac}`, with the node's MAC address. */
function withOwnMac(assembly: NodeAssembly, link: LinkInput): LinkInput {
  const { selector } = link;
  const keys = ['hardwareAddr', 'permanentAddr'].filter((key) => selector?.[key] === 'mac');
  if (keys.length === 0) return link;

  const [mac] = identityOf(assembly).macs;
  if (mac === undefined) {
    report(assembly, ['links'], {
      rule: 'selector-without-mac',
      message: `a link of \`nodes.${assembly.name}\` is selected by the machine’s \`mac\`, but the node has none`,
      hint: 'Set `mac:` on the node.',
    });
    return link;
  }

  return { ...link, selector: { ...selector, ...Object.fromEntries(keys.map((key) => [key, mac])) } };
}

function linkOf(written: LinkInput): Link {
  const { name, mac, selector, addresses, dhcp, mtu, routes, bond, bridge, vlans, vip, ...rest } = written;
  return {
    ...(name !== undefined && { name }),
    ...(mac !== undefined && { mac: canonicalMac(mac) }),
    ...(selector && { selector }),
    addresses: addresses ?? [],
    ...(dhcp !== undefined && { dhcp }),
    ...(mtu !== undefined && { mtu }),
    routes: routes ?? [],
    ...(bond && { bond }),
    ...(bridge && { bridge }),
    vlans: vlans ?? [],
    ...(vip !== undefined && { vip }),
    rest,
  };
}

function installOf(assembly: NodeAssembly): Install {
  const written = assembly.node.install ?? {};
  const wipe = written.wipe ?? false;
  const { url, disks = [] } = assembly.node.proxmox ?? {};

  // Data disks are virtio too, so the type alone would not identify the system disk.
  if (url !== undefined && disks.length > 0 && written.device === undefined && (written.disk ?? 'virtio') === 'virtio')
    return { device: SYSTEM_DISK_LINK, wipe };

  const known = url === undefined ? {} : { disk: { type: 'virtio' as const } };
  if (written.disk === undefined)
    return { ...(written.device === undefined ? known : { device: written.device }), wipe };
  if (typeof written.disk === 'string' && written.disk.startsWith('/dev/')) return { device: written.disk, wipe };

  if (written.device !== undefined) {
    report(assembly, ['install'], {
      rule: 'install-disk-twice',
      message: `node \`${assembly.name}\` sets its install disk twice: \`disk\` and \`device\``,
      hint: 'Keep `disk`.',
    });
  }

  return { disk: diskOf(assembly, ['install', 'disk'], written.disk), wipe };
}

function diskOf(assembly: NodeAssembly, path: Path, written: DiskInput): DiskSelector {
  if (typeof written === 'object') {
    return selectorOf(written);
  }

  const type = DISK_TYPES.find((known) => known === written);
  if (type !== undefined) return { type };
  if (written === 'system') return { match: 'system_disk' };
  if (written.startsWith('/dev/')) return { match: diskPathExpression(written) };

  const message = `\`${['nodes', assembly.name, ...path].join('.')}\`: ${JSON.stringify(written)} is not a disk`;
  report(assembly, path, {
    rule: 'invalid-value',
    message,
    hint: `Write one of ${DISK_TYPES.join(', ')}, system, a path under /dev/, or a selector such as {serial: S6Z1}.`,
  });

  return {};
}

/** Has only the keys that are written, in a fixed order. */
function selectorOf(written: Exclude<DiskInput, string>): DiskSelector {
  const { serial, wwid, model, type, size, busPath, name, modalias, uuid, match } = written;
  return withoutUndefined({ serial, wwid, model, type, size, busPath, name, modalias, uuid, match });
}

function imageOf(node: NodeInput): ImageWants {
  const written = node.image ?? {};
  return {
    ...splitPins(written.extensions ?? []),
    kernelArgs: written.kernelArgs ?? [],
    schematic: written.schematic,
    overlay: written.overlay,
    installer: written.installer,
    factory: written.factory === undefined ? undefined : factoryAddress(written.factory),
    secureboot: written.secureboot ?? false,
    arch:
      written.arch ?? (written.overlay !== undefined || node.hardware?.some(findBoard) === true ? 'arm64' : 'amd64'),
  };
}

/** A host without a scheme defaults to HTTPS. */
function factoryAddress(written: string): string {
  return written.includes('://') ? written : `https://${written}`;
}

function volumeOf(assembly: NodeAssembly, name: string, written: VolumeInput): Volume {
  const path = ['volumes', name];
  const exact = bytesOf(written.size);
  const minSizeBytes = exact ?? bytesOf(written.minSize);
  const maxSizeBytes = exact ?? bytesOf(written.maxSize);

  if (exact !== undefined && (written.minSize !== undefined || written.maxSize !== undefined)) {
    report(assembly, path, {
      rule: 'volume-size-twice',
      message: `volume \`${name}\` of \`${assembly.name}\` has \`size\` and also minSize or maxSize`,
      hint: '`size` sets both minSize and maxSize. Remove either `size` or the other two.',
    });
  }

  if (minSizeBytes !== undefined && maxSizeBytes !== undefined && minSizeBytes > maxSizeBytes) {
    report(assembly, path, {
      rule: 'volume-sizes-crossed',
      message: `volume \`${name}\` of \`${assembly.name}\`: minSize is larger than maxSize`,
    });
  }

  return {
    name,
    minSizeBytes,
    maxSizeBytes,
    relativeMaxSize: isRelativeSize(String(written.maxSize)) ? String(written.maxSize) : undefined,
    grow: written.grow ?? false,
    neverGrows: written.grow === false ? true : undefined,
    disk:
      written.disk === undefined
        ? {}
        : volumeDiskOf(assembly, written, diskOf(assembly, [...path, 'disk'], written.disk)),
    filesystem: written.filesystem,
    encryption: written.encryption,
    kind: written.kind ?? (SYSTEM_VOLUMES.includes(name) ? 'system' : 'user'),
  };
}

function volumeDiskOf(assembly: NodeAssembly, { kind }: VolumeInput, selector: DiskSelector): DiskSelector {
  const { node } = assembly;
  if (node.proxmox?.url === undefined || kind === 'existing') return selector;
  return withDataDisk(selector, vmOf(node.proxmox, assembly));
}

function bytesOf(written: string | number | undefined): bigint | undefined {
  return written === undefined ? undefined : parseSize(String(written));
}

function taintsOf(assembly: NodeAssembly): Readonly<Record<string, Taint>> {
  const taints: Record<string, Taint> = {};
  for (const [key, written] of Object.entries(assembly.node.taints ?? {})) {
    if (typeof written === 'object') {
      taints[key] = { effect: written.effect, ...(written.value !== undefined && { value: written.value }) };
      continue;
    }

    const colon = written.lastIndexOf(':');
    const effect = TAINT_EFFECTS.find((known) => known === written.slice(colon + 1));
    if (effect === undefined) {
      const message = `\`nodes.${assembly.name}.taints.${key}\`: expected one of the effects ${TAINT_EFFECTS.join(', ')}, found ${JSON.stringify(written)}`;
      report(assembly, ['taints', key], { rule: 'invalid-value', message });
      continue;
    }

    taints[key] = colon > 0 ? { value: written.slice(0, colon), effect } : { effect };
  }

  return taints;
}

function patchesOf(assembly: NodeAssembly): readonly Patch[] {
  const list = treeAt(assembly.tree, ['nodes', assembly.name, 'patches']);
  if (list?.kind !== 'list') return [];

  const patches: Patch[] = [];
  for (const [index, item] of list.items.entries()) {
    if (item.kind !== 'scalar' || typeof item.value !== 'string') continue;
    if (/^[^@\s:{[][^\s:{[]*\.(ya?ml|json)$/.test(item.value)) {
      report(assembly, ['patches', index], {
        rule: 'patch-without-at',
        message: `${item.value} is not a patch. A patch file needs an @ before its path`,
        hint: `Write "@${item.value}", quotes included.`,
      });
      continue;
    }

    if (!item.value.startsWith('@')) {
      const text = item.written === undefined ? asStandardYaml(item.value) : item.value;
      if (!isEmptyYaml(text)) patches.push({ text, origin: item.origin, written: item.written });
      continue;
    }

    const path = resolveRelativeToFile(item.origin.where?.file ?? assembly.file, item.value.slice(1));
    const text = assembly.readFile(path);
    if (text === undefined) {
      report(assembly, ['patches', index], {
        rule: 'file-not-found',
        message: `patch file ${path} cannot be read: there is no such file`,
        hint: 'The path is relative to the file that refers to it.',
      });
      continue;
    }

    if (isEmptyYaml(text))
      report(assembly, ['patches', index], {
        ...byRule('empty-file'),
        message: `patch file ${path} is empty, or has only comments, so it changes nothing`,
        hint: 'Add the patch to that file, or remove the file from `patches`.',
      });
    else
      patches.push({
        text: asStandardYaml(text),
        origin: { layer: item.origin.layer, where: { file: path, line: 1, column: 1 } },
      });
  }

  return patches;
}

function notesOf({
  firmware = [],
  spareMedia = [],
  ...texts
}: NonNullable<NodeInput['notes']>): NonNullable<NodeSpec['notes']> {
  return { ...texts, firmware: [firmware].flat(), spareMedia: [spareMedia].flat() };
}
