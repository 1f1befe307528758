/** Byte sizes in messages. */

/** Decimal and binary side by side: `2000.4 GB (1863.0 GiB)`. */
export function decimalAndBinarySize(bytes: bigint): string {
  return `${gigabytes(bytes)} (${formatWithOneDecimal(bytes, 2n ** 30n)} GiB)`;
}

/** Formats the size of a disk or volume in a sentence, precisely enough to compare two of them: `2000.4 GB`. */
export function gigabytes(bytes: bigint): string {
  return `${formatWithOneDecimal(bytes, 10n ** 9n)} GB`;
}

function formatWithOneDecimal(bytes: bigint, unit: bigint): string {
  const sign = bytes < 0n ? '-' : '';
  const value = ((bytes < 0n ? -bytes : bytes) * 10n + unit / 2n) / unit;
  return `${sign}${value / 10n}.${value % 10n}`;
}

/** Formats the size of a file, database or disk: `12 kB`, `3.4 MB`, `275 GB`. */
export function decimalSize(bytes: number): string {
  if (bytes < 1e6) return `${Math.ceil(bytes / 1e3)} kB`;
  const [value, unit] = bytes < 1e9 ? [bytes / 1e6, 'MB'] : [bytes / 1e9, 'GB'];
  return `${value.toFixed(value < 100 ? 1 : 0)} ${unit}`;
}

/** Formats an amount of memory or a limit: `512 MiB`, `7.5 GiB`. */
export function binarySize(bytes: number): string {
  const [value, unit] = bytes < 2 ** 30 ? [bytes / 2 ** 20, 'MiB'] : [bytes / 2 ** 30, 'GiB'];
  return `${Number(value.toFixed(value < 10 || unit === 'GiB' ? 1 : 0))} ${unit}`;
}
