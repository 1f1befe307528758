/**
 * Turns a config's selectors into devices. Each selector gets a device that it matches, and no second one if that can be avoided. Selectors
 * share a device where their uses allow it.
 */
import type { SelectorFields } from '../machine/expression.ts';
import { satisfies, type Constraint } from './witness.ts';

/** The rules of one kind of device. A need is one use of a selector, and a group has the needs that one device serves. */
export interface DeviceKind<Need, Device> {
  /** The need's selector, as it applies to the device at this position. */
  matchOf(need: Need, position: number): string;
  fieldsOf(device: Device): SelectorFields;
  /** A device that satisfies the constraints, and can exist beside the earlier ones. */
  build(constraints: readonly Constraint[], group: readonly Need[], earlier: readonly Device[]): Device | undefined;
  /** How bad it is that this device serves this group; 0 if it works. */
  costOfGroup(group: readonly Need[], device: Device, position: number): number;
  /** How bad it is that the need's selector matches a further device. */
  costOfAmbiguity(need: Need): number;
  /** Devices are numbered by the lowest rank of their needs, unless that makes them fit worse. */
  readonly rankOf?: (need: Need) => number;
}

export interface Arrangement<Need, Device> {
  readonly devices: readonly Device[];
  /** The needs for which no device could be built. */
  readonly unmet: readonly Need[];
}

interface Layout<Need, Device> {
  readonly groups: readonly (readonly Need[])[];
  readonly devices: readonly Device[];
  readonly cost: number;
}

/** Places the needs in order. If uses conflict on any hardware, the conflict remains, and the simulated machine fails as a real one would. */
export function arrange<Need, Device>(
  needs: readonly Need[],
  kind: DeviceKind<Need, Device>,
): Arrangement<Need, Device> {
  let layout: Layout<Need, Device> = { groups: [], devices: [], cost: 0 };
  const unmet: Need[] = [];

  for (const need of needs) {
    const next = cheapestLayout(layout, need, kind);
    if (next === undefined) unmet.push(need);
    else layout = next;
  }

  return { devices: ranked(layout, kind).devices, unmet };
}

function ranked<Need, Device>(layout: Layout<Need, Device>, kind: DeviceKind<Need, Device>): Layout<Need, Device> {
  const { rankOf = () => 0 } = kind;
  const groups = layout.groups.toSorted((one, other) => Math.min(...one.map(rankOf)) - Math.min(...other.map(rankOf)));
  if (groups.every((group, position) => group === layout.groups[position])) return layout;
  const sorted = layoutOf(groups, kind);
  return sorted !== undefined && sorted.cost <= layout.cost ? sorted : layout;
}

/** At equal cost, a device that matches already is best, then a new one, then a changed one. */
function cheapestLayout<Need, Device>(
  { groups, devices, cost }: Layout<Need, Device>,
  need: Need,
  kind: DeviceKind<Need, Device>,
): Layout<Need, Device> | undefined {
  const matching = devices.flatMap((device, position) =>
    satisfies(kind.fieldsOf(device), [{ match: kind.matchOf(need, position), isTrue: true }]) ? position : [],
  );
  let best: Layout<Need, Device> | undefined;

  for (const position of new Set([...matching, devices.length, ...devices.keys()])) {
    const layout = layoutOf(groups.toSpliced(position, 1, [...(groups[position] ?? []), need]), kind);
    if (layout !== undefined && layout.cost < (best?.cost ?? Infinity)) best = layout;
    if (best !== undefined && best.cost <= cost) break;
  }

  return best;
}

function layoutOf<Need, Device>(
  groups: readonly (readonly Need[])[],
  kind: DeviceKind<Need, Device>,
): Layout<Need, Device> | undefined {
  const devices: Device[] = [];
  let cost = 0;

  for (const [position, group] of groups.entries()) {
    const constraints = group.map((need) => ({ match: kind.matchOf(need, position), isTrue: true }));
    const built = kind.build(constraints, group, devices);
    if (built === undefined) return undefined;

    const costOf = (one: Device): number => kind.costOfGroup(group, one, position);
    let device: Device = built;

    for (const other of groups.toSpliced(position, 1).flat()) {
      const avoidance = { match: kind.matchOf(other, position), isTrue: false };
      const distinct = satisfies(kind.fieldsOf(device), [avoidance])
        ? device
        : kind.build([...constraints, avoidance], group, devices);
      const ambiguity = kind.costOfAmbiguity(other);

      if (distinct === undefined || costOf(distinct) > costOf(device) + ambiguity) cost += ambiguity;
      else {
        constraints.push(avoidance);
        device = distinct;
      }
    }

    cost += costOf(device);
    devices.push(device);
  }

  return { groups, devices, cost };
}

/** The selector that compares a field with a text. */
export function equals(field: string, text: string): string {
  return `${field} == ${JSON.stringify(text)}`;
}

/** Copies the changed text fields to the keys that a definition has for them. */
export function changedTexts<Key extends string>(
  changes: SelectorFields,
  keys: Readonly<Record<string, Key>>,
): Partial<Record<Key, string>> {
  const texts: Partial<Record<Key, string>> = {};
  for (const [field, key] of Object.entries(keys)) {
    const value = changes[field];
    if (typeof value === 'string') texts[key] = value;
  }
  return texts;
}
