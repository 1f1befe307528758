/** What a scenario needs of the machines that it runs on. There are two: the real cluster and the simulator. */
import type { RealCluster, Volume } from '../cluster/cluster.ts';
import type { Shape } from '../cluster/site.ts';
import type { TalosVersion } from '../cluster/versions.ts';
import type { Command } from '../shared/run.ts';
import type { Witness } from '../shared/witness.ts';
import type { VmFault } from '../vm/downloads.ts';

export type { Command, Witness };

export interface Blueprint extends Shape {
  readonly talos: TalosVersion;
  readonly kubernetes: string;
}

/** Starts blank nodes, with a cluster file and secrets for them. */
export type OpenBackend = (blueprint: Blueprint) => Promise<Backend>;

export interface Backend {
  /** Has cluster.yaml; commands run in it. */
  readonly folder: string;
  readonly machines: Machines;
  readonly witness: Witness;
  readonly vm: Vm;
  readonly site?: Site;
  /** Absent on the simulator. */
  readonly real?: RealCluster;
  /** `onLine` gets standard output and standard error. */
  ichor(args: readonly string[], onLine: (line: string) => void, computer?: string): Command;
  /** Later commands run this script instead of the built Ichor. Only for the real cluster. */
  readonly useProgram?: (script: string | undefined) => void;
  /** Lets so much of the cluster's time pass. */
  wait(ms: number): Promise<void>;
  close(): Promise<void>;
}

/** What a person does to a container. */
export interface Machines {
  /** A name that is new is a blank machine. */
  start(node: string, talos?: TalosVersion): Promise<void>;
  stop(node: string): Promise<void>;
  /** Cuts the power too; without volumes that is all. */
  erase(node: string, volumes: readonly Volume[]): Promise<void>;
}

/** The network around the containers. */
export interface Site {
  /** Takes effect at the container's next start. The witness asks the node there from now on. */
  setAddress(node: string, address: string): void;
  /** Replaces the network with the /24 of this gateway, while all containers are off. */
  setGateway(address: string): Promise<void>;
}

/** What only the machine on disks offers, in a cluster that `hasVm`. */
export interface Vm {
  setFault(fault: VmFault): void;
  /** How often it has booted so far. */
  boots(): number;
  /** Whether the installer's process runs. Until it does, Talos cancels an upgrade whose caller has gone. */
  isInstalling(): Promise<boolean>;
  /** Waits until the default image has failed to boot, and starts this one from the boot menu. */
  chooseInBootMenu(entry: string): Promise<void>;
  /** Cuts the power, and leaves the system disk blank. */
  replaceSystemDisk(): Promise<void>;
  /** The data disk, which has this device name and a volume at this folder, fails under a pod's writes until the next start. */
  failDataDisk(device: string, folder: string): Promise<void>;
  /** The machine must be off. */
  fitBoard(board: 'first' | 'spare'): void;
  /** Starts the machine, and adds these `ip=` arguments in the boot menu. */
  startWithArgument(argument: string): Promise<void>;
  /** Creates a file below /var, as a pod with a hostPath does. */
  createFile(path: string): Promise<void>;
}
