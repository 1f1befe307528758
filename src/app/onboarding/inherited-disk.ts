/** Fits a new node's install disk to what the node inherits from its classes and the file. */
import { fieldsOf, type Fields } from '../../base/record.ts';
import { resolveDiskSelector } from '../../images/disks/selector.ts';
import { isDiskAt, resolveInstallTarget } from '../../lifecycle/volumes/index.ts';
import type { Survey } from '../../observe/discovery/survey.ts';
import type { ObservedDisk } from '../../observe/facts/observation.ts';
import type { NodeSpec } from '../../spec/model.ts';
import type { EffectiveConfig } from '../../talos/effective/effective-config.ts';
import { diskOptions, isBootMedium, proposedDisk, type DiskOption, type UsedDisks } from './install-disks.ts';

/** The one disk that the inherited selector matches. Otherwise the best one that it allows, and that is not meant for data. */
export function diskForInherited(machine: Survey, config: EffectiveConfig, used: UsedDisks): DiskOption | undefined {
  if (machine.systemDisk !== undefined) return proposedDisk(machine, used);

  const forData = dataDisks(machine, config);
  const inherited = resolveInstallTarget(config.install, machine.disks);
  if (inherited.kind === 'found' && !isBootMedium(inherited.disk)) {
    const { disk } = inherited;
    return diskOptions(machine).find((option) => option.disk === disk) ?? { disk, selector: disk.devPath };
  }

  const allowed = inherited.kind === 'ambiguous' ? inherited.disks : machine.disks;

  return proposedDisk(machine, used, (disk) => allowed.includes(disk) && !forData.includes(disk));
}

/** The disks of `machine.disks`, and those of volumes that cannot share a disk with Talos. */
function dataDisks({ disks }: Survey, { userDisks = [], volumes }: EffectiveConfig): readonly ObservedDisk[] {
  const ofVolumes = volumes.flatMap(({ match, type }) => {
    if (match === undefined || (type !== 'disk' && !/!\s*system_disk/.test(match))) return [];

    const resolved = resolveDiskSelector(match, { disks, systemDisk: '' });
    return resolved.kind === 'one' ? [resolved.disk.devPath] : [];
  });

  return disks.filter((disk) => [...userDisks, ...ofVolumes].some((path) => isDiskAt(disk, path)));
}

/** Selectors are merged key by key, so a node's own selector has to remove the inherited keys that contradict it. */
export function replacingSelector(selector: DiskOption['selector'], { install }: NodeSpec): Fields | string {
  if (typeof selector === 'string') return selector;

  const removed = Object.keys(fieldsOf(install.disk)).map((key) => [key, null]);

  return { ...Object.fromEntries(removed), ...selector };
}
