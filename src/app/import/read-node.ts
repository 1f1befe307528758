/** Reads a running node's machine config, versions, identity, system disk and booted image. Changes nothing. */
import * as z from 'zod';
import { IchorError } from '../../base/errors.ts';
import { readAddresses } from '../../observe/facts/identity.ts';
import { configuredDisk, effectiveConfigOf } from '../../spec/import/config-keys.ts';
import { configsIn, type MachineConfig, type MachineFacts } from '../../spec/import/machine-configs.ts';
import { isInside, parseCidr } from '../../spec/ip.ts';
import type { CallOptions, TalosNodeSession } from '../../talos-api/port.ts';
import { diskKind, systemDiskKind, type Disk } from '../../talos-api/resources/disks.ts';
import { readBootedImage } from '../../talos-api/resources/extensions.ts';
import { defineKind, readAll, readOne, text } from '../../talos-api/resources/kind.ts';
import { linkKind, type Link } from '../../talos-api/resources/links.ts';
import { isInTryMode, readActiveAndStoredConfigs } from '../../talos-api/resources/machine-config.ts';
import { kernelCmdlineKind, systemInformationKind } from '../../talos-api/resources/machine.ts';
import { addressKind, hostnameKind, routeKind, type AddressStatus } from '../../talos-api/resources/network.ts';
import { securityKind } from '../../talos-api/resources/security.ts';
import { ipOf } from '../../talos/effective/links.ts';
import type { DiskFacts } from '../../images/disks/disk.ts';
import { diskIdentity } from '../../images/disks/identity.ts';
import type { KubernetesTarget } from '../../kubernetes/port.ts';
import { readConfigOutline } from './config-outline.ts';

export interface RunningNode {
  readonly config: MachineConfig;
  /** The config as the node has it. */
  readonly text: string;
  /** The config for its next boot, which may have other secrets. */
  readonly storedText: string;
  readonly hostname: string;
  /** Talos' own identity of the node, which it keeps in STATE. */
  readonly nodeId: string | undefined;
  /** The node's IPs outside Kubernetes, without prefix length. Used to recognise it in a list of nodes. */
  readonly addresses: readonly string[];
  /** The YAML of the node's schematic. */
  readonly schematic: string | undefined;
  /** True if a different config is staged for the next boot. */
  readonly isStaged: boolean;
}

const nodeIdKind = defineKind({
  namespace: 'cluster',
  type: 'Identities.cluster.talos.dev',
  id: 'local',
  schema: z.object({ nodeId: text }),
  map: ({ nodeId }) => nodeId || undefined,
});

interface ReadOptions extends CallOptions {
  /** By default, a config in try mode is refused. */
  readonly takesTriedConfig?: boolean;
  /** The Kubernetes endpoint, if the caller may not read the machine config. The result then has only an outline of it. */
  readonly readerEndpoint?: KubernetesTarget;
}

export async function readNode(session: TalosNodeSession, options: ReadOptions): Promise<RunningNode> {
  const { host } = session.target;
  const { active, persistent = active } =
    options.readerEndpoint === undefined
      ? await readNodeConfigs(session, options)
      : { active: { text: await readConfigOutline(session, options.readerEndpoint, options) }, persistent: undefined };
  const [written] = configsIn({ file: host, text: active.text });
  if (written === undefined)
    throw new IchorError('failed', `${host} has only a partial machine config`, {
      hint: 'The machine has not joined a cluster yet.',
    });

  const [version, name, links, addresses, routes, image, cmdline, nodeId, outsideKubernetes] = await Promise.all([
    session.version(options),
    readOne(session, hostnameKind, undefined, options),
    readAll(session, linkKind, options),
    readAll(session, addressKind, options),
    readAll(session, routeKind, options),
    readBootedImage(session, options),
    readOne(session, kernelCmdlineKind, undefined, options),
    readOne(session, nodeIdKind, undefined, options),
    readAddresses(session, options),
  ]);
  const gateways = routes
    .filter(({ destination, gateway }) => destination === '' && gateway !== '')
    .map(({ gateway }) => gateway);
  const own = ownAddress(addresses, { dialled: host, vips: effectiveConfigOf(written).vips, gateways });
  const gateway = gateways.find((ip) => own !== undefined && isInside(ip, own.address));
  const prefix = parseCidr(own?.address ?? '')?.prefix;
  const isContainer = version.platform === 'container';
  const facts: MachineFacts = {
    name: name?.hostname ?? host,
    talos: version.tag,
    ...(version.platform !== '' && { platform: version.platform }),
    ...(prefix !== undefined && { prefix }),
    ...(gateway !== undefined && { gateway }),
    booted: {
      schematic: image.schematic?.id,
      extensions: image.extensions.map((extension) => extension.name),
      commandLine: isContainer ? [] : (cmdline?.cmdline ?? '').split(/\s+/),
    },
    // Skip hardware facts for a container, which reports its host's hardware.
    ...(!isContainer && {
      arch: version.arch,
      ...identifyingNics(links, own),
      ...(await readHardwareFacts(session, written, options)),
    }),
  };

  return {
    config: { ...written, file: facts.name ?? host, address: own === undefined ? host : ipOf(own.address), facts },
    text: active.text,
    storedText: persistent.text,
    hostname: name?.hostname ?? host,
    nodeId,
    addresses: outsideKubernetes.map(ipOf),
    schematic: image.schematic?.yaml,
    isStaged: persistent.text !== active.text,
  };
}

async function readNodeConfigs(session: TalosNodeSession, options: ReadOptions) {
  const { host } = session.target;
  const nodeConfigs = await readActiveAndStoredConfigs(session, options);
  if (nodeConfigs === undefined)
    throw new IchorError('failed', `${host} runs no machine config`, {
      hint: 'The machine has not joined a cluster yet.',
    });

  if (options.takesTriedConfig !== true && isInTryMode(nodeConfigs))
    throw new IchorError('refused', `${host} is running a temporary config in try mode`, {
      hint: 'Nothing was written. Import again once the node has left try mode.',
    });

  return nodeConfigs;
}

interface AddressHints {
  readonly dialled: string;
  readonly vips: readonly string[];
  readonly gateways: readonly string[];
}

/** Pod and tunnel interfaces, which never hold the machine's main address. */
const OVERLAY_LINK_PATTERN = /^(lo$|cni|cilium|flannel|lxc|kube|tailscale|siderolink|vxlan|tunl|cali)/;

/** Picks the node's main address: the dialled one unless it is a VIP or tunnel address, otherwise one in the default gateway's subnet. */
function ownAddress(
  addresses: readonly AddressStatus[],
  { dialled, vips, gateways }: AddressHints,
): AddressStatus | undefined {
  const own = addresses.filter(
    ({ address, linkName, scope }) =>
      scope === 'global' && !OVERLAY_LINK_PATTERN.test(linkName) && !vips.includes(ipOf(address)),
  );

  // Avoid /32 and /128 addresses, which tools such as kube-vip add.
  const networks = own.filter(({ address }) => !/\/(32|128)$/.test(address));
  const usable = networks.length > 0 ? networks : own;

  return (
    usable.find(({ address }) => ipOf(address) === dialled) ??
    usable.find(({ address }) => gateways.some((gateway) => isInside(gateway, address))) ??
    usable[0]
  );
}

/**
 * Picks the NICs that identify the machine: the one with the main address, otherwise the ports of its bond or bridge, otherwise all with a
 * carrier.
 */
function identifyingNics(
  links: readonly Link[],
  own: AddressStatus | undefined,
): Pick<MachineFacts, 'macs' | 'hasSeveralCards'> {
  const cards = links.filter(({ type, kind }) => type === 'ether' && kind === '');
  const plugged = cards.filter(({ hasCarrier }) => hasCarrier);
  const holder = links.find(({ name }) => name === own?.linkName);
  const chosen = [
    cards.filter((card) => card === holder),
    cards.filter(({ masterIndex }) => masterIndex !== 0 && masterIndex === holder?.index),
    cards.filter(({ hardwareAddress }) => hardwareAddress === holder?.hardwareAddress),
    plugged,
  ].find((some) => some.length > 0);
  const macs = (chosen ?? []).map(({ permanentAddress, hardwareAddress }) => permanentAddress || hardwareAddress);

  return { macs, hasSeveralCards: plugged.length > 1 };
}

async function readHardwareFacts(
  session: TalosNodeSession,
  config: MachineConfig,
  options: CallOptions,
): Promise<MachineFacts> {
  const [system, security, disks, [systemDisk]] = await Promise.all([
    readOne(session, systemInformationKind, undefined, options),
    readOne(session, securityKind, undefined, options),
    readAll(session, diskKind, options),
    readAll(session, systemDiskKind, options),
  ]);
  const disk = disks.find(({ devPath }) => devPath === systemDisk?.devPath);
  const installDisk = disk && stableDiskSelector(disk, disks, configuredDisk(config));

  return {
    secureboot: security?.isSecureBoot === true,
    uuid: system !== undefined && isUuid(system.uuid) ? system.uuid : undefined,
    installDisk,
  };
}

/** Rejects the placeholder UUIDs of some boards, which repeat a single digit. */
function isUuid(text: string): boolean {
  return /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/.test(text) && new Set(text.replaceAll('-', '')).size > 1;
}

/**
 * Returns a stable selector for the system disk, or undefined if the config's selector is safe. With several disks, names like /dev/sda change
 * between boots, so a reinstall could overwrite the wrong disk.
 */
function stableDiskSelector(
  system: Disk,
  all: readonly Disk[],
  configured: MachineFacts['installDisk'],
): MachineFacts['installDisk'] {
  if (typeof configured === 'object' || system.symlinks.includes(configured ?? '')) return undefined;
  const others = all.filter((disk) => disk !== system && !disk.isCdrom && !disk.isReadonly && disk.transport !== '');
  if (others.length === 0 && configured === system.devPath) return undefined;
  const factsOf = (disk: Disk): DiskFacts => ({ ...disk, readonly: disk.isReadonly, cdrom: disk.isCdrom });
  return diskIdentity(factsOf(system), others.map(factsOf)) ?? system.devPath;
}
