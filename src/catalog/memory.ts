/** The memory that a node needs, for the checks before and after its install. */

const MIB = 2 ** 20;

/** What Talos' own health check requires, minus its tolerance of 150 MiB. */
const MEMORY_MIN_BYTES = { controlplane: 1698 * MIB, worker: 874 * MIB } as const;

type Role = keyof typeof MEMORY_MIN_BYTES;

/** The kernel keeps a part for itself, so the hint names the sizes that Talos documents. */
export const MEMORY_HINT = 'Give a control plane at least 2 GiB of memory, and a worker at least 1 GiB.';

/** `1024 MiB of memory; a controlplane needs 1698 MiB`. Undefined if the memory is enough, or unknown. */
export function memoryShortage(role: Role, totalBytes: number | undefined): string | undefined {
  const needed = MEMORY_MIN_BYTES[role];
  if (totalBytes === undefined || totalBytes >= needed) return undefined;

  return `${Math.round(totalBytes / MIB)} MiB of memory; a ${role} needs ${needed / MIB} MiB`;
}
