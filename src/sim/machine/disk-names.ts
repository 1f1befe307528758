/** Linux names disks in the order in which it finds them, and that order can change with each boot. */
import type { Machine } from './state.ts';
import { machineOf, updateMachine, type Turn } from './turn.ts';

/** Gives each disk the name of the next disk of the same driver. Contents and links stay with their disks. */
export function swapDiskNames(turn: Turn): void {
  const machine = machineOf(turn);
  const { definition, contents, installation, missingDisks, renamedDisks = {} } = machine;
  const names = definition.disks.map(({ name }) => name);
  const next = (name: string): string => {
    const family = names.filter((other) => other.slice(0, 2) === name.slice(0, 2));
    return family.includes(name) ? (family[(family.indexOf(name) + 1) % family.length] ?? name) : name;
  };
  const disks = definition.disks
    .map((disk) => ({ ...disk, name: next(disk.name) }))
    .toSorted((left, right) => names.indexOf(left.name) - names.indexOf(right.name));
  updateMachine(turn, {
    definition: { ...definition, disks },
    contents: Object.fromEntries(Object.entries(contents).map(([name, content]) => [next(name), content])),
    missingDisks: missingDisks.map(next),
    renamedDisks: Object.fromEntries(
      [...names, ...Object.keys(renamedDisks)].map((name) => [name, next(currentDiskName(machine, name))]),
    ),
    ...(installation && { installation: { ...installation, disk: next(installation.disk) } }),
  });
}

/** Returns this boot's name of the disk that was defined as `name`. */
export function currentDiskName({ renamedDisks }: Machine, name: string): string {
  return renamedDisks?.[name] ?? name;
}
