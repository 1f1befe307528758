/** Reads the facts of one reachable machine in parallel. A failed read is not an error: the fact is marked unread, with the reason. */
import { comparableVersion } from '../../catalog/builds.ts';
import { isContainer } from '../../catalog/platforms.ts';
import { findUnmetCondition } from '../probes/gate.ts';
import { createNodeReader } from '../probes/node-reader.ts';
import { createMemo } from '../../base/once.ts';
import type { CallOptions, ServiceInfo } from '../../talos-api/port.ts';
import type { Digest } from '../machine-config/digest.ts';
import { readConfig, type ConfigReading } from '../facts/config.ts';
import type { FactSource } from '../facts/fact-reader.ts';
import { readDisks, readSystemDisk } from '../facts/disks.ts';
import { readEtcd, readEtcdInMaintenance } from '../facts/etcd.ts';
import { readAddresses, readLinks } from '../facts/identity.ts';
import { readExtensions, readKernelArgs, readStage, readTalosVersion } from '../facts/machine.ts';
import { readVolumes } from '../facts/volumes.ts';
import {
  NO_ETCD_HERE,
  read,
  unread,
  type Fact,
  type FactName,
  type FactValues,
  type NodeFacts,
  type ObservedLink,
  type ServiceObservation,
} from '../facts/observation.ts';
import type { WantedConfig } from '../machine-config/wanted-config.ts';
import { shortErrorText } from '../discovery/connect.ts';
import type { NodeConnection } from '../discovery/node-connection.ts';
import { fallbackFact } from '../facts/boot-fallback.ts';
import { metaNetworkFact } from '../facts/meta-network.ts';
import { bootIdFact } from '../facts/boot-id.ts';
import { configKindsFact } from '../facts/config-kinds.ts';
import { configTrialFact } from '../facts/config-trial.ts';
import { etcdRoomFact } from '../facts/etcd-room.ts';
import { kubernetesPartsFact } from '../facts/kubernetes-components.ts';
import { notInEffectFact } from '../facts/not-in-effect.ts';
import type { MachineSpec } from '../facts/machine-spec.ts';
import { rotationFact } from '../facts/rotation.ts';
import { bundleMatchFact } from '../facts/bundle-match.ts';
import { unbootedImageFact } from '../facts/installed-image.ts';
import { ineffectiveFact } from '../facts/ineffective.ts';
import { bootEntriesFact } from '../facts/boot-entries.ts';
import { memoryFact } from '../facts/memory.ts';
import { missingTimeFact } from '../facts/missing-time.ts';
import { secureBootFact } from '../facts/secure-boot.ts';
import { pciDeviceKind } from '../../talos-api/resources/hardware.ts';
import { readAll } from '../../talos-api/resources/kind.ts';
import { exitCount } from '../symptoms/services.ts';
import { hasControlPlaneServices } from '../symptoms/service-start.ts';

export const NOT_ASKED = 'not asked for';

export interface FactsRequest extends Pick<FactSource, 'askApiServer' | 'readMirrorPods' | 'secretChanges' | 'bundle'> {
  readonly node: MachineSpec;
  /** A connection with a caching session, since several facts come from the same answers. */
  readonly connection: NodeConnection & { readonly kind: 'open' };
  /** The rendered config; undefined when there is none to compare with. */
  readonly wantedConfig: WantedConfig | undefined;
  readonly digest: Digest;
  readonly onConfigs?: ConfigReading['onConfigs'];
  readonly options: CallOptions;
  readonly wanted: readonly FactName[];
  /** Whether the cluster file names hardware that needs a PCI device. */
  readonly needsDevices?: () => boolean;
}

export async function readFacts(reading: FactsRequest): Promise<NodeFacts> {
  const facts = { ...factsUnread(NOT_ASKED) };
  const { connection } = reading;
  const source: Source = { ...reading, session: connection.session, mode: connection.reached.kind };
  await Promise.all(reading.wanted.map((name) => readInto(facts, name, source)));
  return facts;
}

/** All facts marked unread, as for an unreachable machine. */
export function factsUnread(why: string): NodeFacts {
  return unreadBy(why, () => {
    const facts = Object.fromEntries(ALL_FACTS.map((name) => [name, unread<never>(why)]));
    if (!hasAllFacts(facts)) throw new Error('a fact has no reader');
    return Object.freeze(facts);
  });
}

/** Caches the result of `factsUnread` for each reason, since every observation of a node starts with all facts unread. */
const unreadBy = createMemo<NodeFacts>(64);

type Source = FactsRequest & FactSource;
type Reader<Name extends FactName> = (source: Source) => Promise<Fact<FactValues[Name]>>;

/** A placeholder for facts with other sources, which `cluster-observer.ts` reads. */
const fromElsewhere = async (): Promise<Fact<never>> => unread(NOT_ASKED);

/** The session remembers its answers, so that several facts come from one call. */
const READERS: { readonly [Name in FactName]: Reader<Name> } = {
  identity: async ({ connection }) => read(connection.identity, 'LinkStatuses, SystemInformations'),
  talos: async ({ connection: { session, links, talos }, options }) =>
    links !== undefined && talos !== undefined
      ? read(comparableVersion(talos), 'Versions')
      : read(await readTalosVersion(session, options), 'Version'),
  stage: async ({ connection, options }) =>
    factIfDefined(
      await readStage(connection.session, connection, options),
      'MachineStatuses',
      'the node has no status yet',
    ),
  schematic: async ({ connection, options }) => {
    const { schematic } = await readExtensions(connection.session, options);
    return factIfDefined(schematic, 'ExtensionStatuses', 'its image was not made by an Image Factory');
  },
  extensions: async ({ connection, options }) =>
    read((await readExtensions(connection.session, options)).extensions, 'ExtensionStatuses'),
  kernelArgs: async ({ connection: { session }, options }) => {
    const args = await readKernelArgs(session, options);
    return factIfDefined(
      args,
      'KernelCmdlines, ExtensionStatuses',
      'this Talos version does not report its kernel arguments',
    );
  },
  disks: async ({ connection, options }) =>
    read(await readDisks(connection.session, options), 'Disks, DiscoveredVolumes'),
  links: async ({ connection: { session, links }, options }) =>
    read(links ?? (await readLinks(session, options)), 'LinkStatuses'),
  pciDevices: async ({ connection, options, needsDevices }) =>
    needsDevices?.() === true
      ? read(await readAll(connection.session, pciDeviceKind, options), 'PCIDevices')
      : unread('the cluster file specifies no PCI device'),
  systemDisk: async ({ connection, options }) => read(await readSystemDisk(connection.session, options), 'SystemDisks'),
  volumes: async ({ connection, options }) =>
    read(await readVolumes(connection.session, options), 'VolumeStatuses, DiscoveredVolumes, MountStatuses'),
  config: configFact,
  etcd: etcdFact,
  services: async ({ connection, options }) =>
    read((await connection.session.serviceList(options)).map(serviceOf), 'ServiceList'),
  addresses: async ({ connection, options }) => read(await readAddresses(connection.session, options), 'NodeAddresses'),
  install: fromElsewhere,
  bootFailure: fromElsewhere,
  isUpgradeBoot: fromElsewhere,
  kubernetesNode: fromElsewhere,
  nodeDrift: fromElsewhere,
  kubelet: fromElsewhere,
  virtualMachine: fromElsewhere,
  power: fromElsewhere,
  ...fallbackFact,
  ...unbootedImageFact,
  ...bootEntriesFact,
  ...missingTimeFact,
  ...memoryFact,
  ...metaNetworkFact,
  ...bootIdFact,
  ...configKindsFact,
  ...configTrialFact,
  ...notInEffectFact,
  ...ineffectiveFact,
  ...secureBootFact,
  ...etcdRoomFact,
  ...bundleMatchFact,
  ...rotationFact,
  ...kubernetesPartsFact,
};

/** All facts. A run reads them at its start and at its end. */
export const ALL_FACTS: readonly FactName[] = Object.keys(READERS).filter(isFactName);

function isFactName(name: string): name is FactName {
  return Object.hasOwn(READERS, name);
}

function hasAllFacts(facts: Partial<NodeFacts>): facts is NodeFacts {
  return ALL_FACTS.every((name) => facts[name] !== undefined);
}

async function readInto<Name extends FactName>(
  facts: { [Own in Name]?: Fact<FactValues[Own]> },
  name: Name,
  source: Source,
): Promise<void> {
  try {
    facts[name] = await READERS[name](source);
  } catch (reason) {
    facts[name] = unread(shortErrorText(reason));
  }
}

async function configFact(reading: FactsRequest): Promise<NodeFacts['config']> {
  const { connection, wantedConfig, digest, options } = reading;
  if (connection.reached.kind === 'maintenance') return unread('it is in maintenance and has no config');
  if (wantedConfig === undefined) return unread('its config was not rendered');

  const talos = (): Promise<string> => readTalosVersion(connection.session, options);
  const links = async (): Promise<readonly ObservedLink[]> =>
    connection.links ?? (await readLinks(connection.session, options));
  const reader = createNodeReader(connection.session, options.signal ?? new AbortController().signal);
  const whyHeldBack = () => findUnmetCondition(wantedConfig.gates ?? [], reader);
  const config = await readConfig(
    connection.session,
    {
      wanted: wantedConfig,
      digest,
      talos,
      whyHeldBack,
      links,
      addresses: () => readAddresses(connection.session, options),
      isContainer: isContainer(reading.node),
      onConfigs: reading.onConfigs,
    },
    options,
  );

  return factIfDefined(config, 'MachineConfigs', 'it has no active config');
}

async function etcdFact(reading: FactsRequest): Promise<NodeFacts['etcd']> {
  const { connection, node, options } = reading;
  const isPlane = node.role === 'controlplane';
  if (connection.reached.kind === 'maintenance')
    return isPlane ? readEtcdInMaintenance(connection.session, options) : unread(NO_ETCD_HERE);

  // A machine that the file calls a worker may run as a control plane.
  const services = await connection.session.serviceList(options);
  if (!isPlane && !hasControlPlaneServices(services)) return unread(NO_ETCD_HERE);

  return readEtcd(connection.session, services, options);
}

function serviceOf(service: ServiceInfo): ServiceObservation {
  const exits = exitCount(service);
  return {
    id: service.id,
    state: service.state,
    health: service.health,
    message: service.message === '' ? undefined : service.message,
    exits: exits > 0 ? exits : undefined,
  };
}

function factIfDefined<T>(value: T | undefined, source: string, why: string): Fact<T> {
  return value === undefined ? unread(why) : read(value, source);
}
