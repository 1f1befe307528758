/** The simulator as the package's callers see it. Values have more fields, which any release may change. */
import type { Transport } from '@connectrpc/connect';

export interface MachineDefinition {
  readonly name: string;
  readonly uuid: string;
  readonly serial: string;
  readonly arch: 'amd64' | 'arm64';
  /** Such as `metal` or `nocloud`. */
  readonly platform: string;
  readonly cores: number;
  readonly memoryBytes: number;
  readonly disks: readonly DiskDefinition[];
  readonly links: readonly LinkDefinition[];
  readonly addresses: readonly InitialAddress[];
  readonly bootOrder: readonly ('disk' | 'media' | 'network')[];
  /** The ISO or USB stick in the machine. */
  readonly media?: BootImage;
}

export interface DiskDefinition {
  /** Such as `nvme0n1`. */
  readonly name: string;
  readonly sizeBytes: number;
  readonly transport: 'ata' | 'sata' | 'nvme' | 'virtio' | 'usb' | 'mmc' | 'sas' | 'iscsi';
  readonly model?: string;
  readonly serial?: string;
  readonly wwid?: string;
  readonly rotational?: boolean;
}

export interface LinkDefinition {
  readonly name: string;
  readonly mac: string;
  readonly driver?: string;
}

/** An address that the machine has before it gets a config. */
export interface InitialAddress {
  readonly kind: 'dhcp' | 'static';
  readonly ip: string;
  readonly prefix: number;
  readonly gateway?: string;
  readonly link?: string;
}

export interface BootImage {
  readonly talos: string;
  readonly schematic?: string;
  readonly extensions?: readonly string[];
  readonly kernelArgs?: readonly string[];
}

export interface MachinesOptions {
  readonly seed?: string;
}

/** Durations in simulated milliseconds. */
export interface Latencies {
  readonly call: number;
  readonly firmware: number;
  readonly kernel: number;
  readonly imagePull: number;
  readonly install: number;
  readonly upgrade: number;
  readonly wipe: number;
}

export interface Clock {
  now(): number;
  /** Returns a function that cancels the timer. */
  setTimer(ms: number, callback: () => void): () => void;
}

export interface VirtualClock extends Clock {
  advance(ms: number): Promise<void>;
  /** Advances the time until the promise has settled. */
  run<T>(promise: Promise<T>): Promise<T>;
}

export interface VirtualClockOptions {
  readonly startMs?: number;
}

export interface SimulationOptions {
  readonly machines: readonly MachineDefinition[];
  readonly clock: Clock;
  readonly seed: string;
  readonly latencies?: Partial<Latencies>;
  readonly faults?: FaultScript;
  readonly validator?: ConfigValidator;
}

/** Only `createSimulation` and `runSimulator` make one. */
export interface Simulation {
  readonly names: readonly string[];
  readonly faults: FaultBook;
  inspect(): readonly MachineSummary[];
  power(name: string, state: 'on' | 'off'): void;
  fault(name: string, fault: MachineFault): void;
  close(): void;
}

export interface MachineSummary {
  readonly name: string;
  readonly hostname: string;
  readonly power: boolean;
  readonly stage: string;
  readonly ready: boolean;
  readonly addresses: readonly string[];
  readonly boots: number;
  readonly talos?: string;
}

export interface FaultBook {
  add(rule: FaultRule): void;
  clear(): void;
}

export interface FaultRule {
  /** Default: every machine. */
  readonly machine?: string;
  /** Such as `ApplyConfiguration` or `GET /api/v1/nodes`. Default: every method, but no Kubernetes request. */
  readonly method?: string;
  /** Limits the fault to the n-th matching call, counting from 1. */
  readonly nth?: number;
  /** With `nth`, the number of matching calls in a row that are affected. Default: 1. */
  readonly times?: number;
  readonly fault: CallFault;
}

export type FaultScript = readonly FaultRule[];

/** A `silent` or `broken` call has no effect. With `reply-lost`, it takes effect before the connection breaks. */
export type CallFault =
  | { readonly kind: 'slow'; readonly ms: number }
  | { readonly kind: 'silent' | 'broken' | 'reply-lost' };

/** `dead` is a power cut, and `heal` clears the machine's faults. */
export type MachineFault =
  | { readonly kind: 'dead' | 'silent' | 'restart' | 'wrong-certificate' | 'heal' }
  | { readonly kind: 'clock-skew'; readonly ms: number }
  | { readonly kind: 'disk-missing'; readonly disk: string }
  | { readonly kind: 'install-fails'; readonly message: string };

/** Judges each config that a machine gets. The simulator's own rules judge those that it accepts. */
export type ConfigValidator = (text: string, context: ValidationContext) => Verdict;

export interface ValidationContext {
  readonly mode: 'metal' | 'cloud' | 'container';
}

export type Verdict =
  | { readonly kind: 'valid' }
  | { readonly kind: 'unreadable' | 'invalid'; readonly message: string };

export interface SimFactories {
  /** Answers as the Image Factory at that URL would. */
  fetch(url: string, init?: RequestInit): Promise<Response>;
}

export interface RunSimulatorOptions {
  readonly machines: readonly MachineDefinition[];
  /** How many times faster than real time. */
  readonly speed: number;
  /** Where to write the file for `openCluster({ world })`. */
  readonly worldFile?: string;
  readonly seed?: string;
  readonly latencies?: Partial<Latencies>;
  readonly faults?: FaultScript;
}

export interface RunningSimulator {
  readonly simulation: Simulation;
  close(): Promise<void>;
}

export interface SocketsOptions {
  readonly simulation: Simulation;
  readonly speed: number;
  readonly worldFile?: string;
}

export interface SocketDoor {
  /** Resolves when the sockets match the state of the machines. */
  settled(): Promise<void>;
  close(): Promise<void>;
}

export interface InProcessNetwork {
  /** A transport for the Talos API, or the error that a connection would give. */
  connect(host: string, port: number, caller: InProcessCaller): Transport | Error;
  send(request: KubernetesRequest): Promise<{ readonly status: number; readonly body: string }>;
}

export type InProcessCaller =
  | { readonly kind: 'maintenance' }
  | { readonly kind: 'certificate'; readonly caPem: string; readonly certPem: string; readonly keyPem: string };

export interface KubernetesRequest {
  readonly host: string;
  readonly port: number;
  readonly path: string;
  readonly method?: string;
  readonly body?: string;
  readonly contentType?: string;
  readonly credentials: { readonly caPem: string; readonly certPem: string; readonly keyPem: string };
}
