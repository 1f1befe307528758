/** Builds the network cards that a config selects. The node is reached through the first. */
import type { LinkDefinition } from '../definition.ts';
import type { SelectorFields } from '../machine/expression.ts';
import { linkFields } from '../machine/link-selection.ts';
import { arrange, changedTexts, equals, type Arrangement } from './arrange.ts';
import type { CardNeed } from './card-needs.ts';
import { satisfies, witnesses, type Constraint } from './witness.ts';

export interface CardOptions {
  /** The first card's name, unless the config names it. */
  readonly firstName: string;
  readonly driver: string;
  /** Seeded hexadecimal digits, which differ by machine and purpose. */
  readonly hex: (purpose: string, bytes: number) => string;
}

const COSTS = { besideUplink: 1, sharedCard: 100, broken: 10_000 };

export function fitCards(needs: readonly CardNeed[], options: CardOptions): Arrangement<CardNeed, LinkDefinition> {
  return arrange<CardNeed, LinkDefinition>(needs, {
    // A card has one MAC, so the search must see one field.
    matchOf: ({ match }) => match.replaceAll('link.hardware_addr', 'link.permanent_addr'),
    fieldsOf: linkFields,
    build: (constraints, _group, earlier) => buildCard(constraints, earlier, options),
    costOfGroup(group, _card, position) {
      const surplus = (key: 'use' | 'alias'): number =>
        Math.max(0, new Set(group.flatMap((need) => need[key] ?? [])).size - 1);
      const strays = position === 0 ? 0 : group.filter(({ isUplink }) => isUplink).length;
      // A further MAC of the node belongs to a card that the config uses, if there is one.
      const idle = group.every(({ use }) => use === undefined) ? 1 : 0;
      return surplus('alias') * COSTS.broken + surplus('use') * COSTS.sharedCard + (strays + idle) * COSTS.besideUplink;
    },
    costOfAmbiguity: ({ isExclusive }) => (isExclusive === true ? COSTS.broken : 0),
  });
}

const ALTERNATIVES = {
  'link.name': Array.from({ length: 16 }, (_, number) => `eth${number}`),
  'link.driver': ['igc', 'r8169'],
};

function buildCard(
  wanted: readonly Constraint[],
  earlier: readonly LinkDefinition[],
  { firstName, driver, hex }: CardOptions,
): LinkDefinition | undefined {
  const number = earlier.length;
  const plain = {
    name: number === 0 ? firstName : `eth${number}`,
    // A locally administered MAC belongs to no vendor.
    mac: `02${hex(`mac/${number}`, 5).replaceAll(/../g, ':$&')}`,
    driver,
    busPath: `0000:0${number + 1}:00.0`,
  };
  const taken = earlier.flatMap(({ name, mac }) => [
    equals('link.name', name),
    equals('mac(link.permanent_addr)', mac),
  ]);
  const constraints = [...wanted, ...taken.map((match) => ({ match, isTrue: false }))];

  for (const changes of witnesses(constraints, linkFields(plain), ALTERNATIVES)) {
    const card = changedCard(plain, changes);
    if (satisfies(linkFields(card), constraints)) return card;
  }

  return undefined;
}

const CARD_TEXTS = {
  'link.name': 'name',
  'link.permanent_addr': 'mac',
  'link.driver': 'driver',
  'link.bus_path': 'busPath',
  'link.pciid': 'pciId',
  'link.vendor': 'vendor',
  'link.product': 'product',
} as const;

function changedCard(plain: LinkDefinition, changes: SelectorFields): LinkDefinition {
  const { 'link.speed_megabits': speedMbit, 'link.alt_names': altNames } = changes;
  const ids = [changes['link.vendor_id'], changes['link.product_id']];
  const pciId = ids.map((id = '0x0000') => String(id).slice(2).toUpperCase()).join(':');

  return {
    ...plain,
    ...(ids.some((id) => id !== undefined) && { pciId }),
    ...changedTexts(changes, CARD_TEXTS),
    ...(typeof speedMbit === 'number' && { speedMbit }),
    ...(typeof altNames === 'object' && { altNames }),
  };
}
