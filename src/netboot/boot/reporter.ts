/** Merges DHCP, TFTP and HTTP events into one log, resolving their MACs and IP addresses to node names. */
import { visibleText } from '../../base/visible-text.ts';
import type { BootClient } from '../dhcp/client.ts';
import type { Ipv6Boot } from '../dhcp/ipv6-boots.ts';
import type { DhcpEvent } from '../dhcp/server.ts';
import type { BootListenerEvent } from '../http/boot-listener.ts';
import { ExpiringMap } from '../recent.ts';
import type { TftpEvent } from '../tftp/server.ts';
import type { BootDirectory, BootingMachine } from './directory.ts';
import type { NetbootEvent, NetbootFact, Subject } from './event.ts';

export interface ReporterOptions {
  directory(): BootDirectory;
  now(): number;
  emit(event: NetbootEvent): void;
}

/** Minimum interval between identical reports. A held machine repeats its request every ten seconds. */
const REPEAT_MS = 5 * 60_000;

export class Reporter {
  readonly #options: ReporterOptions;
  /** Machines by IP address. */
  readonly #machines = new ExpiringMap<BootingMachine>(Infinity);
  readonly #recentReports = new ExpiringMap<true>(REPEAT_MS);

  constructor(options: ReporterOptions) {
    this.#options = options;
  }

  dhcp(event: DhcpEvent): void {
    if (event.kind === 'problem') return this.#report(event);
    if (event.kind === 'address') {
      const { mac, address, by } = event;
      this.#machines.set(address, { mac }, this.#options.now());
      const who = this.#subject({ mac }, address);
      // Ignore the leases of other devices, such as phones and printers.
      return who.node === undefined ? undefined : this.#report({ kind: 'address', ...who, by });
    }

    const { answer, port } = event;
    const { client, why } = answer;
    const mac = answer.kind === 'silent' ? answer.mac : answer.client.mac;

    return this.#report({
      kind: 'asked',
      ...this.#subject({ ...client, ...(mac !== undefined && { mac }) }),
      port,
      why,
      firmware: client && firmwareTitle(client),
      file: answer.kind === 'reply' ? answer.file : undefined,
    });
  }

  ipv6(boot: Ipv6Boot): void {
    const { node } = this.#subject(boot);
    const { protocol } = boot;
    if (node === undefined || !this.#shouldReport(`${node} ${protocol} over IPv6`)) return;

    this.#report({
      kind: 'problem',
      why: `${node} tries its boot entry "${protocol} over IPv6", which gets no answer and delays the boot by up to a minute. In its firmware setup, switch off "IPv6 ${protocol} Support" (often under Network Stack), or move that entry after the disk.`,
    });
  }

  tftp(event: TftpEvent): void {
    const file = sanitizeClientText(event.file);
    const who = this.#machineAt(event.address);
    if (event.kind === 'sent')
      return this.#report({ kind: 'fetched', ...who, file, sizeBytes: event.sizeBytes, ms: Math.round(event.ms) });
    if (event.kind === 'broken' && event.isProbe) return undefined;
    return this.#report({ kind: 'not-fetched', ...who, file, why: sanitizeClientText(event.why) });
  }

  http(event: BootListenerEvent): void {
    if (event.kind === 'script') return this.#script(event);

    const file = sanitizeClientText(event.file);
    const who = this.#machineAt(event.address);
    if (event.kind === 'file')
      return this.#report({ kind: 'fetched', ...who, file, sizeBytes: event.sentBytes, ms: Math.round(event.ms) });

    const why = event.kind === 'broken' ? event.why : 'there is no such file';
    return this.#report({ kind: 'not-fetched', ...who, file, why });
  }

  #script({ address, machine, script }: BootListenerEvent & { readonly kind: 'script' }): void {
    const { gives, why } = script;
    this.#machines.set(address, machine, this.#options.now());
    if (gives === 'hold' && !this.#shouldReport(`${machine.mac} ${machine.uuid} ${why}`)) return;
    this.#report({ kind: 'script', ...this.#subject(machine, address), gives, machine, why });
  }

  #report(fact: NetbootFact): void {
    this.#options.emit({ v: 1, time: Math.round(this.#options.now()), ...fact });
  }

  #machineAt(address: string): Subject {
    return this.#subject(this.#machines.get(address, this.#options.now()) ?? {}, address);
  }

  #subject(machine: BootingMachine, address?: string): Subject {
    const found = this.#options.directory().find(machine);
    return {
      node: found.kind === 'node' ? found.node.name : undefined,
      ...(machine.mac !== undefined && { mac: machine.mac }),
      address,
    };
  }

  /** True unless this key was reported within `REPEAT_MS`. */
  #shouldReport(key: string): boolean {
    const now = this.#options.now();
    if (this.#recentReports.get(key, now) === true) return false;
    this.#recentReports.set(key, true, now);
    return true;
  }
}

/** Sanitises file names and TFTP error texts from the client, so that they cannot inject a log line or fake a suggested command. */
function sanitizeClientText(text: string): string {
  return visibleText(text.slice(0, 500)).replaceAll('`', '?');
}

function firmwareTitle({ firmware, protocol, ipxe }: BootClient): string {
  if (ipxe !== undefined) return `iPXE on ${firmware.title}`;
  return protocol === 'http' ? `${firmware.title}, HTTP boot` : firmware.title;
}
