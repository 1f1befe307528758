/** Reads one node's facts for probes. Each fact is cached for a single health evaluation. */
import { once, onceFor } from '../../base/once.ts';
import type { CallOptions, ServiceInfo, TalosNodeSession } from '../../talos-api/port.ts';
import type { FileEntry } from '../../talos-api/port-node.ts';
import { readBootedImage, type BootedImage } from '../../talos-api/resources/extensions.ts';
import {
  kernelParamKind,
  loadedKernelModuleKind,
  pciDeviceKind,
  type KernelParam,
  type PciDevice,
} from '../../talos-api/resources/kernel.ts';
import { readAll, readOne } from '../../talos-api/resources/kind.ts';
import { linkKind, type Link } from '../../talos-api/resources/links.ts';
import { kernelCmdlineKind } from '../../talos-api/resources/machine.ts';
import { addressKind, type AddressStatus } from '../../talos-api/resources/network.ts';
import { mountStatusKind, type MountStatus } from '../../talos-api/resources/volumes.ts';

export interface NodeReader {
  readonly session: TalosNodeSession;
  readonly options: CallOptions;
  image(): Promise<BootedImage>;
  services(): Promise<readonly ServiceInfo[]>;
  /** The loaded kernel modules, without built-in drivers. */
  modules(): Promise<ReadonlySet<string>>;
  params(): Promise<readonly KernelParam[]>;
  /** The running command line, split. */
  kernelArgs(): Promise<readonly string[]>;
  pciDevices(): Promise<readonly PciDevice[]>;
  links(): Promise<readonly Link[]>;
  addresses(): Promise<readonly AddressStatus[]>;
  kernelLog(): Promise<readonly string[]>;
  mounts(): Promise<readonly MountStatus[]>;
  /** The file at the path, or undefined. */
  file(path: string): Promise<FileEntry | undefined>;
}

export function createNodeReader(session: TalosNodeSession, signal: AbortSignal): NodeReader {
  const options = { signal };
  const folders = new Map<string, Promise<readonly FileEntry[] | undefined>>();
  const folder = (path: string): Promise<readonly FileEntry[] | undefined> =>
    onceFor(folders, path, () => session.listFiles(path, options));

  return {
    session,
    options,
    image: once(() => readBootedImage(session, options)),
    services: once(() => session.serviceList(options)),
    modules: once(
      async () => new Set((await readAll(session, loadedKernelModuleKind, options)).map(({ name }) => name)),
    ),
    params: once(() => readAll(session, kernelParamKind, options)),
    kernelArgs: once(async () => {
      const found = await readOne(session, kernelCmdlineKind, undefined, options);
      return (found?.cmdline ?? '').split(/\s+/).filter((part) => part !== '');
    }),
    pciDevices: once(() => readAll(session, pciDeviceKind, options)),
    links: once(() => readAll(session, linkKind, options)),
    addresses: once(() => readAll(session, addressKind, options)),
    kernelLog: once(async () => {
      const lines: string[] = [];
      for await (const line of session.dmesg({}, options)) lines.push(line);
      return lines;
    }),
    mounts: once(() => readAll(session, mountStatusKind, options)),
    async file(path) {
      const parent = path.slice(0, path.lastIndexOf('/')) || '/';
      return (await folder(parent))?.find((entry) => entry.path === path);
    },
  };
}
