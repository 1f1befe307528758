/** What a person does to the virtual machine. Like the cluster, it keeps no state in memory. */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, rmSync, truncateSync } from 'node:fs';
import { connect } from 'node:net';
import { join, relative, resolve } from 'node:path';
import { stringify } from 'yaml';
import { firstBootImageOf } from '../../../src/images/node-image.ts';
import { loadSound } from '../../support/cluster-file.ts';
import { cacheDirectory } from '../../support/real.ts';
import { each, writeFiles } from '../cluster/parts.ts';
import { clusterFile, VM } from '../cluster/site.ts';
import { KUBERNETES_VERSIONS, type TalosVersion } from '../cluster/versions.ts';
import { bootFiles } from './boot-files.ts';
import { offer, type VmFault } from './downloads.ts';
import { publishSmallImages } from './images.ts';
import { prepareVm } from './prepare.ts';
import { FIRMWARE, qemuCommand, VM_FOLDER } from './qemu.ts';

export interface Startup {
  /** Heads this start in the console. */
  readonly title: string;
  /** The process has started when its console shows this. */
  readonly line: RegExp;
  readonly withinMs: number;
}

/** Runs named processes in the cluster's network. */
export interface Host {
  isRunning(name: string): boolean;
  launch(name: string, command: readonly string[], startup: Startup): Promise<void>;
  kill(name: string): Promise<void>;
}

export class VirtualMachine {
  readonly #host: Host;

  constructor(host: Host) {
    this.#host = host;
  }

  /** Powers it on. With a blank disk it boots a medium of this version, or by PXE. Resolves when Talos listens or has loaded a config. */
  async start(source: TalosVersion | 'network'): Promise<void> {
    await prepareVm();
    await publishSmallImages();
    if (!this.#host.isRunning('services')) await this.#startServices();
    if (!existsSync(VM_FOLDER)) await this.replaceDisks();
    if (source !== 'network') await writeMedium(source);
    await this.#host.launch(VM.name, await qemuCommand(source === 'network' ? 'network' : 'medium'), {
      title: `power on, with ${source === 'network' ? 'PXE' : `a medium of Talos ${source}`}`,
      line: /service\[apid\]\(Running\): Health check successful|initialize sequence: done/,
      withinMs: 600_000,
    });
  }

  async pressPowerButton(): Promise<void> {
    // The path of a socket may have only 107 bytes.
    const monitor = connect(relative('.', join(VM_FOLDER, 'monitor')));
    await once(monitor.resume().end('system_powerdown\n'), 'close');
  }

  /** Cuts the power, and leaves both disks and the firmware's boot entries blank. */
  async replaceDisks(): Promise<void> {
    await this.#host.kill(VM.name);
    writeFiles(VM_FOLDER, { ...each('system data', { text: '' }), variables: { copy: FIRMWARE.variables } });
    truncateSync(join(VM_FOLDER, 'system'), VM.systemDisk.sizeBytes);
    truncateSync(join(VM_FOLDER, 'data'), VM.dataDisk.sizeBytes);
    this.setFault('none');
  }

  setFault(fault: VmFault): void {
    offer('fault', { text: fault });
  }

  #startServices(): Promise<void> {
    // The services must find the same built programs as this process.
    const overrides = Object.entries(process.env).flatMap(([name, value]) =>
      name.startsWith('ICHOR_REAL_') ? `${name}=${value}` : [],
    );
    const inCheckout = [
      'env',
      '-C',
      resolve('.'),
      `XDG_CACHE_HOME=${resolve(cacheDirectory(), '../..')}`,
      ...overrides,
    ];
    return this.#host.launch(
      'services',
      [...inCheckout, process.execPath, 'tools/run.js', 'test/talos/vm/services.ts'],
      {
        title: 'Image Factory and time server',
        line: /^listening$/m,
        withinMs: 120_000,
      },
    );
  }
}

/** The network has no DHCP server, so the medium has the address that Ichor puts into META for `image.staticAddress`. */
async function writeMedium(talos: TalosVersion): Promise<void> {
  const file = clusterFile({ controlPlanes: 1, workers: 0, hasVm: true, talos, kubernetes: KUBERNETES_VERSIONS.newer });
  const cluster = await loadSound(stringify(file));
  const node = cluster.nodes.find(({ name }) => name === VM.name);
  if (node === undefined) throw new Error(`the cluster file lacks ${VM.name}`);
  const { uki } = await bootFiles(talos, firstBootImageOf(cluster, node).schematic ?? {});
  writeFiles(VM_FOLDER, { 'EFI/BOOT/BOOTX64.EFI': { copy: uki } });
  rmSync(join(VM_FOLDER, 'medium'), { force: true });
  execFileSync('mkfs.vfat', ['-C', 'medium', '65536'], { cwd: VM_FOLDER });
  execFileSync('mcopy', ['-s', '-i', 'medium', 'EFI', '::'], { cwd: VM_FOLDER });
}
