/** Reads the facts needed for a node's entry in the cluster file from a machine in maintenance mode. */
import * as z from 'zod';
import { IchorError } from '../../base/errors.ts';
import { isInside, networkOf, parseCidr } from '../../spec/ip.ts';
import { isTalosError } from '../../talos-api/errors.ts';
import type { CallOptions, TalosNodeSession } from '../../talos-api/port.ts';
import { readBootedImage } from '../../talos-api/resources/extensions.ts';
import { defineKind, readAll, readOne, text } from '../../talos-api/resources/kind.ts';
import { pciDeviceKind, processorModelKind } from '../../talos-api/resources/hardware.ts';
import { linkKind, type Link } from '../../talos-api/resources/links.ts';
import { kernelCmdlineKind } from '../../talos-api/resources/machine.ts';
import { addressKind, resolversKind, routeKind } from '../../talos-api/resources/network.ts';
import { securityKind } from '../../talos-api/resources/security.ts';
import { timeServersKind } from '../../talos-api/resources/time.ts';
import { readDisks, readSystemDisk } from '../facts/disks.ts';
import { readFittingHardware } from '../facts/hardware.ts';
import { readIdentity } from '../facts/identity.ts';
import { readTalosVersion } from '../facts/machine.ts';
import type { MachineIdentity, MissingTime, ObservedDisk } from '../facts/observation.ts';
import { readMemorySizes } from '../facts/memory.ts';
import { readMissingTime } from '../facts/missing-time.ts';

export interface Survey {
  readonly address: string;
  /** The subnet of `address`, as configured on the machine. */
  readonly subnet: string;
  readonly identity: MachineIdentity;
  readonly talos: string;
  readonly platform: string;
  readonly arch: 'amd64' | 'arm64';
  readonly isSecureBoot: boolean;
  /** Absent on a machine without SMBIOS. */
  readonly processor?: { readonly model: string; readonly cores: number };
  readonly memoryBytes?: number;
  /** What the firmware and the kernel leave of `memoryBytes`. */
  readonly usableMemoryBytes?: number;
  readonly disks: readonly ObservedDisk[];
  /** The device that Talos is installed on already. */
  readonly systemDisk?: string;
  /** The link that has the address. */
  readonly link: Pick<Link, 'name' | 'kind' | 'speedMbit' | 'mtu'> & {
    readonly mac: string;
    readonly hasPermanentMac: boolean;
  };
  readonly gateway?: string;
  readonly nameservers: readonly string[];
  readonly timeservers: readonly string[];
  /** Present while no time server has answered the machine. */
  readonly missingTime?: MissingTime;
  /** The hardware profiles that fit the machine, as names for `hardware` in the cluster file. */
  readonly hardware: readonly string[];
  /** The short names of the booted image's extensions, and the text of its schematic. The text may hold a secret. */
  readonly image: { readonly extensions: readonly string[]; readonly schematic?: string };
}

const platformKind = defineKind({
  namespace: 'runtime',
  type: 'PlatformMetadatas.talos.dev',
  id: 'platformmetadata',
  schema: z.object({ platform: text }),
  map: ({ platform }) => platform,
});

export async function surveyMachine(session: TalosNodeSession, address: string, options: CallOptions): Promise<Survey> {
  const [identity, talos, version, platform, security, disks, system, image] = await Promise.all([
    readIdentity(session, options),
    readTalosVersion(session, options),
    ifServed(session.version(options)),
    readOne(session, platformKind, undefined, options),
    readOne(session, securityKind, undefined, options),
    readDisks(session, options),
    readSystemDisk(session, options),
    readBootedImage(session, options),
  ]);
  return {
    address,
    identity,
    talos,
    platform: version?.platform || platform || 'metal',
    arch:
      version?.arch === 'arm64' || (version === undefined && (await hasArmConsole(session, options)))
        ? 'arm64'
        : 'amd64',
    isSecureBoot: security?.isSecureBoot === true,
    disks,
    systemDisk: system?.devPath,
    image: {
      extensions: image.extensions.map(({ name }) => name),
      schematic: image.schematic?.yaml || undefined,
    },
    ...(await surveyNetwork(session, address, options)),
    missingTime: await readMissingTime(session, options),
    ...(await surveyHardware(session, options)),
  };
}

/** Before Talos 1.13, a machine in maintenance mode serves little more than resources. */
function ifServed<Value>(call: Promise<Value>): Promise<Value | undefined> {
  return call.catch((reason: unknown) => {
    if (isTalosError(reason, 'unimplemented', 'permission-denied')) return undefined;
    throw reason;
  });
}

/** Detects arm64 if the machine does not report its architecture. Only Talos' arm64 images use the console ttyAMA0. */
async function hasArmConsole(session: TalosNodeSession, options: CallOptions): Promise<boolean> {
  return (
    (await ifServed(readOne(session, kernelCmdlineKind, undefined, options)))?.cmdline.includes('ttyAMA0') === true
  );
}

async function surveyNetwork(session: TalosNodeSession, ip: string, options: CallOptions) {
  const [addresses, links, routes, nameservers = [], timeservers = []] = await Promise.all([
    readAll(session, addressKind, options),
    readAll(session, linkKind, options),
    readAll(session, routeKind, options),
    readOne(session, resolversKind, undefined, options),
    readOne(session, timeServersKind, undefined, options),
  ]);
  const own = addresses.find(({ address }) => address.startsWith(`${ip}/`));
  const cidr = parseCidr(own?.address ?? '');
  const link = links.find(({ name }) => name === own?.linkName);
  if (cidr === undefined || link === undefined)
    throw new IchorError('failed', 'the machine does not have this address itself, so a router forwards the port');

  const subnet = networkOf(cidr);
  const route = routes.find(({ destination, gateway }) => destination === '' && isInside(gateway, subnet));
  const { name, kind, speedMbit, mtu, permanentAddress, hardwareAddress } = link;

  return {
    subnet,
    link: {
      name,
      kind,
      speedMbit,
      mtu,
      mac: permanentAddress || hardwareAddress,
      hasPermanentMac: permanentAddress !== '',
    },
    gateway: route?.gateway,
    nameservers,
    timeservers,
  };
}

/** The PCI ids of virtio-serial, over which QEMU's guest agent talks. */
const AGENT_DEVICES = ['1af4:1003', '1af4:1043'];

async function surveyHardware(session: TalosNodeSession, options: CallOptions) {
  const [sockets, memory, devices, fitting] = await Promise.all([
    readAll(session, processorModelKind, options),
    readMemorySizes(session, options),
    readAll(session, pciDeviceKind, options),
    readFittingHardware(session, options),
  ]);
  const sum = (numbers: readonly number[]): number => numbers.reduce((total, one) => total + one, 0);
  const first = sockets.find(({ cores }) => cores > 0);

  // Suggest `qemu` only if the VM has the agent device. Without it, the guest agent blocks the boot from finishing.
  const hasAgent = devices.some(({ vendorId, productId }) => AGENT_DEVICES.includes(`${vendorId}:${productId}`));
  return {
    processor: first && { model: first.model, cores: sum(sockets.map(({ cores }) => cores)) },
    ...(memory && { memoryBytes: memory.installedBytes, usableMemoryBytes: memory.usableBytes }),
    hardware: fitting.filter((name) => name !== 'qemu' || hasAgent),
  };
}
