/**
 * Evaluates Talos' CEL disk selectors. They can use `disk` (fields of the Disks resource), `system_disk`, the size constants, and `glob`.
 */
import { CelScalar, celFunc, celUint, isCelError, run, type CelInput } from '@bufbuild/cel';
import type { DiskDefinition } from '../definition.ts';
import { partitionName, type Partition } from './disk-content.ts';
import { diskLinks, reportedSerial } from './disk-links.ts';
import { glob } from './network.ts';

/** Whether the disk matches; false if the expression cannot be evaluated. `isSystemDisk` is undefined while there is no system disk. */
export function evaluateDiskExpression(
  expression: string,
  disk: DiskDefinition,
  isSystemDisk: boolean | undefined,
): boolean {
  return evaluate(expression, {
    disk: diskVariable(disk),
    ...(isSystemDisk === undefined ? {} : { system_disk: isSystemDisk }),
  });
}

/** Evaluates a CEL volume selector. `volume` has the fields of DiscoveredVolumes, and `disk` is the disk that holds the volume. */
export function evaluateVolumeExpression(
  expression: string,
  { disk, partition }: { readonly disk: DiskDefinition; readonly partition: Partition },
): boolean {
  const volume = new Map<string, CelInput>([
    ['name', partition.content],
    ['partition_label', partition.label],
    ['partition_uuid', partition.uuid],
    ['partition_type', partition.type],
    ['partition_index', celUint(BigInt(partition.index))],
    ['size', celUint(BigInt(partition.size))],
    ['dev_path', `/dev/${partitionName(disk.name, partition.index)}`],
    ['parent_dev_path', `/dev/${disk.name}`],
    ['parent', disk.name],
    ['label', ''],
    ['uuid', ''],
  ]);
  return evaluate(expression, { volume, disk: diskVariable(disk) });
}

function evaluate(expression: string, variables: Readonly<Record<string, CelInput>>): boolean {
  const globFunction = celFunc('glob', [CelScalar.STRING, CelScalar.STRING], CelScalar.BOOL, (pattern, text) =>
    glob(pattern, text),
  );
  const result = run(expression, { ...CONSTANTS, ...variables }, { funcs: [globFunction] });
  return !isCelError(result) && result === true;
}

const CONSTANTS: Readonly<Record<string, CelInput>> = Object.fromEntries(
  ['K', 'M', 'G', 'T', 'P'].flatMap((letter, index) => [
    [`${letter === 'K' ? 'k' : letter}B`, celUint(1000n ** BigInt(index + 1))],
    [`${letter}B`, celUint(1000n ** BigInt(index + 1))],
    [`${letter}iB`, celUint(1024n ** BigInt(index + 1))],
  ]),
);

function diskVariable(disk: DiskDefinition): CelInput {
  const fields: [string, CelInput][] = [
    ['dev_path', `/dev/${disk.name}`],
    ['size', celUint(BigInt(disk.sizeBytes))],
    ['model', disk.model ?? ''],
    ['serial', reportedSerial(disk) ?? ''],
    ['wwid', disk.wwid ?? ''],
    ['uuid', disk.uuid ?? ''],
    ['modalias', disk.modalias ?? ''],
    ['bus_path', disk.busPath ?? ''],
    ['transport', disk.transport],
    ['rotational', disk.rotational === true],
    ['readonly', disk.readonly === true],
    ['cdrom', disk.cdrom === true],
    ['sub_system', '/sys/class/block'],
    ['symlinks', [...diskLinks(disk)]],
  ];
  return new Map(fields);
}
