/** Finds the extension for a firmware file that the kernel did not find. The base image has no firmware at all. */

export interface MissingFirmware {
  /** The firmware file as the kernel log names it: `rtl_nic/rtl8125b-2.fw`. */
  readonly file: string;
  /** Kernel's own name of the device or driver: `r8169 0000:02:00.0`. */
  readonly device?: string;
  /** The official extension that provides the file, if one is known. */
  readonly extension?: string;
  readonly line: string;
}

const EXTENSIONS_BY_PREFIX: readonly { readonly prefix: string; readonly extension: string }[] = [
  { prefix: 'rtl_nic/', extension: 'realtek-firmware' },
  { prefix: 'rtl_bt/', extension: 'realtek-firmware' },
  { prefix: 'rtw88/', extension: 'realtek-firmware' },
  { prefix: 'rtlwifi/', extension: 'realtek-firmware' },
  { prefix: 'bnx2x', extension: 'bnx2-bnx2x' },
  { prefix: 'bnx2/', extension: 'bnx2-bnx2x' },
  { prefix: 'intel/ice/', extension: 'intel-ice-firmware' },
  { prefix: 'qed/', extension: 'qlogic-firmware' },
  { prefix: 'ql2', extension: 'qlogic-firmware' },
  { prefix: 'cxgb', extension: 'chelsio-firmware' },
  { prefix: 'amdgpu/', extension: 'amdgpu' },
  { prefix: 'i915/', extension: 'i915' },
  { prefix: 'xe/', extension: 'xe' },
  { prefix: 'intel/vpu/', extension: 'intel-npu' },
  { prefix: 'amd-ucode/', extension: 'amd-ucode' },
  { prefix: 'intel-ucode/', extension: 'intel-ucode' },
  { prefix: 'nvidia/', extension: 'nvidia-open-gpu-kernel-modules-production' },
];

/** Matches the kernel's two message formats (drivers/base/firmware_loader) and the bnx2 driver's own format. */
const MESSAGES = [
  /(?:^|\] |: )(?<device>[\w-]+ [\w:.-]+): Direct firmware load for (?<file>\S+) failed with error/,
  /(?:^|\] |: )(?<device>[\w-]+ [\w:.-]+): firmware: failed to load (?<file>\S+)/,
  /(?:^|\] |: )(?<device>bnx2x?)\S*: Can't load firmware file "(?<file>[^"]+)"/,
] as const;

/** Scans the kernel log and reports each missing file once. */
export function findMissingFirmware(kernelLog: Iterable<string>): readonly MissingFirmware[] {
  const found = new Map<string, MissingFirmware>();
  for (const line of kernelLog) {
    const groups = MESSAGES.map((message) => message.exec(line)?.groups).find((match) => match !== undefined);
    const file = groups?.['file'];
    if (file === undefined || found.has(file)) continue;

    const device = groups?.['device'];
    const extension = EXTENSIONS_BY_PREFIX.find(({ prefix }) => file.startsWith(prefix))?.extension;
    found.set(file, {
      file,
      line,
      device,
      extension,
    });
  }

  return [...found.values()];
}
