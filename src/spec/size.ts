/** Sizes as people write them (`1405GB`, `8GiB`): decimal and binary units, exact to the byte. */

const DECIMAL = ['B', 'KB', 'MB', 'GB', 'TB', 'PB'];
const BINARY = ['B', 'KIB', 'MIB', 'GIB', 'TIB', 'PIB'];

/** Returns the size in bytes, rounded down, or undefined if the text is not a size. */
export function parseSize(text: string): bigint | undefined {
  const match = /^\s*(\d+)(?:\.(\d{1,9}))?\s*([KMGTP]?i?B?)\s*$/i.exec(text);
  if (match === null) return undefined;

  const [, whole = '', fraction = '', written = ''] = match;
  const factor = bytesPerUnit(written);
  if (factor === undefined) return undefined;

  const scale = 10n ** BigInt(fraction.length);
  return (BigInt(whole + fraction) * factor) / scale;
}

/** True for a size that is relative to the disk's free space, such as `60%`, `-25%` or `-100GiB`. */
export function isRelativeSize(text: string): boolean {
  const share = SHARE.exec(text)?.[1];
  if (share !== undefined) return Number(share) > 0 && Number(share) <= 100;
  return /^-.*[a-z]$/i.test(text) && parseSize(text.slice(1)) !== undefined;
}

/** Resolves a relative size, given the free space when Talos creates the volume (`PartitionSpec.ResolveMaxSize`). */
export function relativeBytes(text: string, freeBytes: bigint): bigint {
  const share = SHARE.exec(text)?.[1];
  const part = share === undefined ? (parseSize(text.slice(1)) ?? 0n) : (freeBytes * BigInt(share)) / 100n;
  if (!text.startsWith('-')) return part;
  return part < freeBytes ? freeBytes - part : 0n;
}

const SHARE = /^-?(\d+)%$/;

function bytesPerUnit(written: string): bigint | undefined {
  const unit = written.toUpperCase();
  if (unit === '') return 1n;

  const full = unit.endsWith('B') ? unit : `${unit}B`;
  const decimal = DECIMAL.indexOf(full);
  if (decimal >= 0) return 1000n ** BigInt(decimal);

  const binary = BINARY.indexOf(full);
  return binary >= 0 ? 1024n ** BigInt(binary) : undefined;
}
