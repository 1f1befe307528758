/** Fits the pin of a node's address to the running node, so that the pin prevents a move and never causes one. */
import { withAddressFilters } from '../../render/address-pin.ts';
import { canonicalIp } from '../../spec/ip.ts';
import {
  chosenAddress,
  filterOf,
  lowerWinner,
  pinnedFilter,
  plainlyPinned,
  staticAddresses,
  type AddressPin,
  type AddressUser,
} from '../../spec/node-address.ts';
import { configValues } from '../../talos/config-values.ts';
import { effectiveConfig, type EffectiveConfig } from '../../talos/effective/effective-config.ts';
import { ipOf } from '../../talos/effective/links.ts';
import { ETCD_ADVERTISED_SUBNETS } from '../../talos/settings/rows/control-plane.ts';
import { NODE_IP } from '../../talos/settings/rows/kubelet.ts';
import { withSettings, type ConfigDifference } from './diff.ts';
import type { WantedConfig } from './wanted-config.ts';

const USERS = ['kubelet', 'etcd'] as const;
const FILTER_SETTINGS = { kubelet: NODE_IP, etcd: ETCD_ADVERTISED_SUBNETS };

/**
 * A component that runs on another static address stays on it while the node has it, and one that runs without a precautionary pin gets
 * none. `form` is the wanted config in one of its formats.
 */
export function withKeptAddress(form: string, running: string, wanted: WantedConfig): string {
  const { pin, talos = '', isRedacted } = wanted;
  if (pin === undefined) return form;

  const before = effectiveOf(running);
  const config = effectiveOf(form);
  const filters: Partial<Record<AddressUser, readonly string[]>> = {};

  for (const user of USERS) {
    if (pin.precautionary.includes(user)) {
      if (!hasPinToKeep(user, pin, { before, config })) filters[user] = [];
      continue;
    }

    const replaced = pin.replaced[user];
    const used = chosenAddress(pin.ip, staticAddresses(before), filterOf(user, before));
    if (replaced === undefined || used === undefined || used === canonicalIp(pin.ip)) continue;

    if (staticAddresses(config).map(canonicalIp).includes(used))
      filters[user] = pinnedFilter(used, replaced, { user, config }) ?? replaced;
  }

  if (Object.keys(filters).length === 0) return form;

  const values = withAddressFilters(configValues(form) ?? [], filters);
  const kept = values.map((value) => `${JSON.stringify(value)}\n`).join('---\n');
  if (isRedacted === true) return kept;

  const result = withSettings(form, kept, {
    talos,
    takes: (one) => USERS.some((user) => FILTER_SETTINGS[user].has(one)),
  });
  madeForms.set(pin, (madeForms.get(pin) ?? new Set<string>()).add(result));

  return result;
}

/** True if the running config pins the component to the node's address, or to a static address that the node gives up for it. */
function hasPinToKeep(
  user: AddressUser,
  { ip }: AddressPin,
  { before, config }: { readonly before: EffectiveConfig; readonly config: EffectiveConfig },
): boolean {
  const pinned = plainlyPinned(filterOf(user, before));
  if (pinned === undefined) return false;

  const isIn = (one: EffectiveConfig): boolean => staticAddresses(one).map(canonicalIp).includes(canonicalIp(pinned));

  return canonicalIp(pinned) === canonicalIp(ip) || (isIn(before) && !isIn(config));
}

/** True if `form`, which `withKeptAddress` has made, leaves a component without its precautionary pin. */
export function lacksPin(form: string, { pin }: WantedConfig): boolean {
  return pin?.precautionary.some((user) => filterOf(user, effectiveOf(form)).length === 0) === true;
}

const madeForms = new WeakMap<AddressPin, Set<string>>();

/** The forms that `withKeptAddress` has made so far. The record of applied settings is taken from them. */
export function keptAddressForms({ pin }: WantedConfig): readonly string[] {
  return [...((pin && madeForms.get(pin)) ?? [])];
}

interface PinChange {
  readonly running: string;
  readonly wanted: WantedConfig;
  /** The node's addresses, with prefix lengths. */
  readonly addresses: (() => Promise<readonly string[]>) | undefined;
}

/**
 * The pin goes to the node with the link that needs it: sent later, it would let the Node move and come back. A component that
 * runs on a lower DHCP lease gets no pin.
 */
export async function withPinEffects(
  differences: readonly ConfigDifference[],
  { running, wanted: { pin, config }, addresses }: PinChange,
): Promise<readonly ConfigDifference[]> {
  const needed = USERS.filter((user) => pin?.replaced[user] !== undefined && !pin.precautionary.includes(user));
  const userOf = (one: ConfigDifference): AddressUser | undefined =>
    needed.find((user) => FILTER_SETTINGS[user].has(one));
  if (pin === undefined || addresses === undefined || !differences.some(userOf)) return differences;

  // A node that lacks its address is about to move, and the move brings the filters.
  const present = await addresses();
  if (!present.map((cidr) => canonicalIp(ipOf(cidr))).includes(canonicalIp(pin.ip))) return differences;

  // A /32 or /128 address may be a VIP, which Talos does not choose.
  const before = effectiveOf(running);
  const own = present.filter((cidr) => !/\/(32|128)$/.test(cidr)).map(ipOf);
  const runsOnLease = (user: AddressUser): boolean => {
    const used = lowerWinner(pin.ip, own, filterOf(user, before));
    if (used === undefined || staticAddresses(before).map(canonicalIp).includes(used)) return false;

    return chosenAddress(used, staticAddresses(effectiveOf(config)), pin.replaced[user] ?? []) === used;
  };

  return differences.flatMap((one): readonly ConfigDifference[] => {
    const user = userOf(one);
    if (user !== undefined && one.change === 'added' && runsOnLease(user)) return [];

    return [user === 'kubelet' ? { ...one, effect: { kind: 'network' } } : one];
  });
}

function effectiveOf(config: string): EffectiveConfig {
  return effectiveConfig(configValues(config) ?? []);
}
