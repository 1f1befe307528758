/** META keys, and their encoding on the kernel command line as `talos.environment=INSTALLER_META_BASE64=…` (Talos `pkg/machinery/meta`). */
import { gunzipSync, gzipSync } from 'node:zlib';
import { IchorError } from '../../base/errors.ts';
import { isAtLeastMinor } from '../../catalog/version.ts';

/** Talos `pkg/machinery/meta/constants.go`. */
export const META_KEYS = {
  upgrade: 6,
  stagedUpgradeImageRef: 7,
  stagedUpgradeInstallOptions: 8,
  stateEncryptionConfig: 9,
  metalNetworkPlatformConfig: 10,
  downloadUrlCode: 11,
  userReserved1: 12,
  userReserved2: 13,
  userReserved3: 14,
  uuidOverride: 15,
  uniqueMachineToken: 16,
  diskImageBootloader: 17,
} as const;

export interface MetaValue {
  /** 0 to 255. */
  readonly key: number;
  readonly value: string;
}

const GZIP_ABOVE_BYTES = 256;

/** Encodes the values for INSTALLER_META_BASE64. Rejects values that contain the separator `;`. */
export function encodeMeta(values: readonly MetaValue[], talos: string): string {
  const text = values
    .map(({ key, value }) => `0x${checkedKey(key).toString(16)}=${checkedValue(key, value)}`)
    .join(';');
  const bytes = Buffer.from(text, 'utf8');
  const isZipped = bytes.length > GZIP_ABOVE_BYTES && isAtLeastMinor(talos, '1.6.3');
  return (isZipped ? gzipSync(bytes, { level: 9 }) : bytes).toString('base64');
}

/** Reads INSTALLER_META_BASE64 as a node does. */
export function decodeMeta(encoded: string): readonly MetaValue[] {
  const bytes = Buffer.from(encoded, 'base64');
  const text = (bytes[0] === 0x1f && bytes[1] === 0x8b ? gunzipSync(bytes) : bytes).toString('utf8');

  return text.split(';').map((entry) => {
    const equals = entry.indexOf('=');
    const key = Number(entry.slice(0, equals));
    if (equals < 0 || !Number.isInteger(key) || key < 0 || key > 255)
      throw new IchorError('invalid-input', `META values hold ${JSON.stringify(entry)}, which is not a key=value pair`);
    return { key, value: entry.slice(equals + 1) };
  });
}

/** The kernel argument that carries the META values, if there are any. */
export function metaKernelArgs(values: readonly MetaValue[], talos: string): readonly string[] {
  return values.length === 0 ? [] : [`talos.environment=INSTALLER_META_BASE64=${encodeMeta(values, talos)}`];
}

function checkedKey(key: number): number {
  if (Number.isInteger(key) && key >= 0 && key <= 255) return key;
  throw new IchorError('invalid-input', `${key} is not a META key: keys range from 0 to 255`, {
    hint: 'Keys 12 to 14 are free for your own use.',
  });
}

export function checkedValue(key: number, value: string): string {
  if (!value.includes(';')) return value;
  throw new IchorError(
    'invalid-input',
    `the value of META key ${key} holds ";", which is the separator between META values`,
    { hint: 'Remove the semicolon from the value. YAML never needs one.' },
  );
}
