/** Finds groups of similar machines within a role, such as three workers with a GPU. Each group gets a class. */
import { jsonText, type DraftPatch } from './draft.ts';
import { patchKey } from './patch-order.ts';
import type { PlainMap } from './plain-yaml.ts';

export interface GroupedMachine {
  readonly name: string;
  readonly role: string;
  readonly values: PlainMap;
  readonly patches: readonly DraftPatch[];
}

export interface MachineGroup {
  readonly name: string;
  readonly members: readonly string[];
}

/** The minimum number of characters that a class must save to make the file shorter. */
const MIN_CHARACTERS_SAVED = 60;

/** Returns disjoint groups. `taken` lists the names that a class must not use. */
export function groupsIn(
  machines: readonly GroupedMachine[],
  keys: readonly string[],
  taken: readonly string[],
): readonly MachineGroup[] {
  const groups: MachineGroup[] = [];
  for (const { members } of candidates(machines, keys)) {
    if (groups.some((group) => group.members.some((name) => members.includes(name)))) continue;
    const name = groupName(machines, members, [...taken, ...groups.map((group) => group.name)]);
    groups.push({ name, members });
  }

  return groups;
}

interface Candidate {
  readonly members: readonly string[];
  readonly charactersSaved: number;
}

/** Sets of machines that share values or patches, sorted by the most text saved. */
function candidates(machines: readonly GroupedMachine[], keys: readonly string[]): readonly Candidate[] {
  const holders = new Map<string, string[]>();
  for (const { name, values, patches } of machines) {
    const settingTexts = keys.flatMap((key) => (values[key] === undefined ? [] : [`${key}: ${jsonText(values[key])}`]));
    for (const text of new Set([...settingTexts, ...patches.map(patchKey)]))
      holders.set(text, [...(holders.get(text) ?? []), name]);
  }

  const sets = new Map<string, Candidate>();
  for (const [text, members] of holders) {
    if (members.length < 2) continue;
    const key = members.join();
    const charactersSaved = text.length * (members.length - 1);
    sets.set(key, { members, charactersSaved: (sets.get(key)?.charactersSaved ?? 0) + charactersSaved });
  }

  return [...sets.values()]
    .filter(({ charactersSaved }) => charactersSaved >= MIN_CHARACTERS_SAVED)
    .toSorted((left, right) => right.charactersSaved - left.charactersSaved);
}

/** Names a group after its members' unique common prefix, or else their GPU, or else a number. */
function groupName(machines: readonly GroupedMachine[], members: readonly string[], taken: readonly string[]): string {
  const [first] = machines.filter(({ name }) => members.includes(name));
  const role = first?.role ?? 'machine';
  const others = machines.filter(({ name }) => !members.includes(name)).map(({ name }) => name);
  const prefix = commonStart(members).replace(/[^a-z]+$/, '');
  const isOwn = prefix.length > 1 && !others.some((name) => name.startsWith(prefix));
  const gpu = /nvidia|amdgpu/.exec(jsonText([first?.values, first?.patches.map(patchKey)]))?.[0];
  const wanted = [isOwn ? prefix : undefined, gpu === undefined ? undefined : `${role}-${gpu}`];
  const free = wanted.find((name) => name !== undefined && !taken.includes(name));
  if (free !== undefined) return free;

  for (let count = 2; ; count += 1) if (!taken.includes(`${role}-${count}`)) return `${role}-${count}`;
}

function commonStart(names: readonly string[]): string {
  const [first = '', ...others] = names;
  let length = first.length;
  while (!others.every((name) => name.startsWith(first.slice(0, length)))) length -= 1;
  return first.slice(0, length);
}
