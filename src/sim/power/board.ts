/** A simulated machine as its BMC or plug sees it, and the calls that reach such a device. */
import type { BootSource } from '../definition.ts';
import { updateMachine } from '../machine/turn.ts';
import type { Simulation } from '../simulation.ts';

export interface DeviceRequest {
  readonly method: string;
  readonly path: string;
  readonly headers: Readonly<Record<string, string | undefined>>;
  readonly body?: string;
}

export interface DeviceReply {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
}

export interface ProgramReply {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

export type HttpDevice = (request: DeviceRequest) => DeviceReply;

export function json(value: unknown, status = 200, headers = {}): DeviceReply {
  return { status, headers, body: JSON.stringify(value) };
}

export class Board {
  /** False while the machine's outlet is off. */
  hasMains = true;
  readonly simulation: Simulation;
  readonly #name: string;
  readonly #hasBootServer: boolean;

  constructor(simulation: Simulation, name: string, hasBootServer: boolean) {
    this.simulation = simulation;
    this.#name = name;
    this.#hasBootServer = hasBootServer;
  }

  get machine() {
    return this.simulation.view(this.#name).machine;
  }

  get macs(): readonly string[] {
    return this.machine.definition.links.map(({ mac }) => mac);
  }

  /** The image in the BMC's virtual drive. */
  get media(): string | undefined {
    return this.machine.virtualMedia;
  }

  set media(virtualMedia: string | undefined) {
    this.simulation.act(this.#name, (turn) => updateMachine(turn, { virtualMedia }));
  }

  /** The one-time boot override, if the firmware has not used it yet. */
  get nextBoot(): string | undefined {
    return this.machine.nextBoot?.name;
  }

  power(isOn: boolean): void {
    if (this.hasMains || !isOn) this.simulation.power(this.#name, isOn ? 'on' : 'off');
  }

  /** Presses the power button. The machine powers off after a delay, during which Talos stops its pods. */
  pressButton(): void {
    const { boots } = this.machine;
    this.simulation.clock.setTimer(this.simulation.latencies.stop, () => {
      if (this.machine.boots === boots) this.power(false);
    });
  }

  /** Sets a one-time boot override. `name` is Ichor's name for the boot source. An unbootable source is skipped, as in real firmware. */
  chooseBoot(name: string | undefined): void {
    const sources: Readonly<Record<string, BootSource | 'setup' | false>> = {
      disk: 'disk',
      usb: 'media',
      cd: this.media !== undefined && 'media',
      pxe: this.#hasBootServer && 'network',
      http: this.#hasBootServer && 'network',
      bios: 'setup',
    };
    const nextBoot = name === undefined ? undefined : { name, source: sources[name] || undefined };
    this.simulation.act(this.#name, (turn) => updateMachine(turn, { nextBoot }));
  }
}
