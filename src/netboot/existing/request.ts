/** Inputs for generating the files for existing boot servers and DHCP servers. */
import type { BootTarget } from '../boot-target.ts';
import { FIRMWARE, HTTP_FIRMWARE, type FirmwareKind } from '../firmware.ts';

export interface NetbootRequest {
  readonly cluster: string;
  readonly targets: readonly BootTarget[];
  /** The base of every URL: `http://10.0.4.2:8080`. */
  readonly server: string;
  readonly tftp: string;
  readonly subnet?: string;
  readonly kind: 'http' | 'matchbox';
  /** True if the kernel arguments came from the Image Factory. Used in the README. */
  readonly isFromFactory: boolean;
}

/** The URL of the first iPXE script. matchbox has its own, which requests the machine's profile. */
export function firstScript({ kind, server }: Pick<NetbootRequest, 'kind' | 'server'>): string {
  return kind === 'matchbox' ? `${server}/boot.ipxe` : `${server}/ipxe/boot.ipxe`;
}

export interface DhcpRequest {
  readonly targets: readonly BootTarget[];
  /** The URL of the first iPXE script. */
  readonly script: string;
  /** Root of the HTTP server, for firmware that fetches by HTTP. */
  readonly server: string;
  /** IPv4 address of the TFTP server. */
  readonly tftp: string;
  /** The nodes' network as CIDR, if the spec has it. */
  readonly subnet?: string;
}

export function firmwareFor({ targets }: DhcpRequest): readonly FirmwareKind[] {
  return FIRMWARE.filter(({ arch }) => targets.some(({ image }) => image.arch === arch));
}

export function httpFirmwareFor({ targets }: DhcpRequest): readonly (typeof HTTP_FIRMWARE)[number][] {
  return HTTP_FIRMWARE.filter(({ arch }) =>
    targets.some(({ image, usesHttpBoot }) => usesHttpBoot && image.arch === arch),
  );
}

/** Comment lines about nodes that are omitted because they have no MAC, which DHCP needs to identify them. */
export function withoutMac({ targets }: Pick<DhcpRequest, 'targets'>): readonly string[] {
  return targets.flatMap(({ node, macs, uuid }) =>
    macs.length > 0
      ? []
      : [
          `${node} is omitted: it is identified by its ${uuid === undefined ? 'serial number' : 'UUID'} alone, but a DHCP server needs a MAC address. Set its \`mac\` in the cluster file.`,
        ],
  );
}

/** Formats a client architecture number (DHCP option 93) as ISC dhcpd writes it, such as `00:07`. */
export function typeBytes(type: number): string {
  const hex = type.toString(16).padStart(4, '0');
  return `${hex.slice(0, 2)}:${hex.slice(2)}`;
}
