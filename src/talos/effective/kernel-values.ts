/** The sysctls and sysfs values of a machine config. */
import { mapAt } from './accessors.ts';
import { documentsOf } from './documents.ts';

export const KERNEL_VALUE_FORMS = [
  { field: 'sysctls', prefix: 'proc.sys', kind: 'SysctlConfig' },
  { field: 'sysfs', prefix: 'sys', kind: 'SysfsConfig' },
] as const;

/** Keyed by the ids of their status resources, such as `proc.sys.vm.swappiness`. A document wins over the v1alpha1 field. */
export function kernelValues(documents: readonly unknown[]): ReadonlyMap<string, string> {
  const { legacy, one } = documentsOf(documents);
  return new Map(
    KERNEL_VALUE_FORMS.flatMap(({ field, prefix, kind }) =>
      Object.entries({ ...mapAt(legacy, 'machine', field), ...mapAt(one(kind), 'params') }).map(
        ([key, value]) => [`${prefix}.${key}`, String(value)] as const,
      ),
    ),
  );
}
