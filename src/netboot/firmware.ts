/**
 * Identifies firmware by its architecture number (DHCP option 93, RFC 4578 and IANA's list), and chooses an iPXE binary that it can run.
 */

export interface FirmwareKind {
  /** The name used in DHCP tags and classes. */
  readonly name: string;
  readonly title: string;
  /** Client architectures of option 93. */
  readonly types: readonly number[];
  /** dnsmasq's names for these architectures. */
  readonly dnsmasq: readonly string[];
  /** The iPXE binary's path under the TFTP root. */
  readonly file: string;
  readonly arch: 'amd64' | 'arm64';
}

/** The supported PXE firmware types. 32-bit x86 UEFI is omitted: other boot servers offer it x64 binaries, which it cannot run. */
export const FIRMWARE: readonly FirmwareKind[] = [
  { name: 'bios', title: 'BIOS', types: [0], dnsmasq: ['x86PC'], file: 'undionly.kpxe', arch: 'amd64' },
  {
    name: 'uefi-x64',
    title: 'UEFI, 64 bit; real firmware sends either number',
    types: [7, 9],
    dnsmasq: ['BC_EFI', 'X86-64_EFI'],
    file: 'snponly.efi',
    arch: 'amd64',
  },
  {
    name: 'uefi-arm64',
    title: 'UEFI on ARM64',
    types: [11],
    dnsmasq: ['ARM64_EFI'],
    file: 'arm64/snponly.efi',
    arch: 'arm64',
  },
];

/** UEFI HTTP boot clients. The offer must have the vendor class HTTPClient. */
export const HTTP_FIRMWARE: readonly Pick<FirmwareKind, 'name' | 'types' | 'file' | 'arch'>[] = [
  { name: 'http-x64', types: [16], file: 'snponly.efi', arch: 'amd64' },
  { name: 'http-arm64', types: [19], file: 'arm64/snponly.efi', arch: 'arm64' },
];

/** Names of firmware types that cannot run Talos, used to explain why a request was ignored. */
const UNSUPPORTED_FIRMWARE_NAMES: Readonly<Record<number, string>> = {
  6: '32-bit UEFI',
  10: '32-bit ARM UEFI',
  15: '32-bit UEFI (HTTP boot)',
  18: '32-bit ARM UEFI (HTTP boot)',
  20: 'BIOS (HTTP boot)',
  25: '32-bit RISC-V UEFI',
  27: '64-bit RISC-V UEFI',
  41: 'Raspberry Pi boot loader',
};

export interface ClientFirmware {
  /** `BIOS`, `UEFI`, `UEFI arm64`. */
  readonly title: string;
  readonly isBios: boolean;
  readonly arch: 'amd64' | 'arm64';
  /** The iPXE binary's path, relative to the TFTP root and to `/ipxe/` over HTTP. */
  readonly file: string;
}

/** Returns undefined if the firmware cannot run Talos. */
export function firmwareOf(type: number): ClientFirmware | undefined {
  const kind = [...FIRMWARE, ...HTTP_FIRMWARE].find(({ types }) => types.includes(type));
  if (kind === undefined) return undefined;
  const isBios = type === 0;
  const { arch, file } = kind;
  return { title: isBios ? 'BIOS' : arch === 'arm64' ? 'UEFI arm64' : 'UEFI', isBios, arch, file };
}

export function nameOfType(type: number): string {
  return UNSUPPORTED_FIRMWARE_NAMES[type] ?? `architecture ${type}`;
}
