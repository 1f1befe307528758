/** Rules of BGPInstanceConfig (Talos' `config/types/network/bgp.go`, 1.14). */
import { byteLength, quote } from '../checks.ts';
import { at, integer, isSet, isTrue, items, text } from '../field.ts';
import type { Field } from '../field.ts';
import { all, since } from '../rule.ts';
import type { DocumentRules, RuleContext } from '../rule.ts';
import { isMasked, overlap, prefixOf } from '../subnet.ts';
import type { Subnet } from '../subnet.ts';
import { requireName } from './links.ts';

export const bgpRules: DocumentRules = { BGPInstanceConfig: all(requireName, instance, neighbors, importRoutes) };

function instance(document: Field, context: RuleContext): void {
  if (integer(at(document, 'localASN')) === 0) context.error(at(document, 'localASN'), 'localASN is required');
  const id = at(document, 'routerID');
  if (text(id).includes(':')) context.error(id, 'routerID must be an IPv4 address');
}

function neighbors(document: Field, context: RuleContext): void {
  const list = items(at(document, 'neighbors'));
  if (list.length === 0) context.warning(at(document, 'neighbors'), 'the instance has no neighbours');
  const seen = new Set<string>();

  for (const neighbor of list) {
    const address = text(at(neighbor, 'address'));
    const link = text(at(neighbor, 'link'));
    if ((address === '') === (link === '')) context.error(neighbor, 'a neighbour needs either an address or a link');
    else if (seen.has(address + link)) context.error(neighbor, `the neighbour ${quote(address + link)} appears twice`);
    seen.add(address + link);
    behaviour(neighbor, text(at(document, 'vrf')), context);
  }

  const unnumbered = list.filter((neighbor) => text(at(neighbor, 'link')) !== '');
  if (new Set(unnumbered.map((neighbor) => text(at(neighbor, 'authPassword')))).size > 1)
    context.warning(at(document, 'neighbors'), 'neighbours that share a link-local address need the same authPassword');
}

const SECOND = 1_000_000_000;

/** Checks the session settings that Talos 1.15 added or restricted. */
function session(neighbor: Field, context: RuleContext): void {
  const hold = at(neighbor, 'holdTime');
  const seconds = integer(hold) / SECOND;
  if (seconds > 0 && (!Number.isInteger(seconds) || seconds < 3 || seconds > 65535))
    context.error(hold, 'holdTime must be a whole number of seconds from 3 to 65535');

  const password = at(neighbor, 'authPassword');
  if (byteLength(text(password)) > 80) context.error(password, 'authPassword is longer than 80 bytes');

  const hops = at(neighbor, 'ebgpMultiHop');
  if (integer(hops) === 1 || integer(hops) > 255) context.error(hops, 'ebgpMultiHop must be between 2 and 255');

  const restart = at(neighbor, 'gracefulRestart');
  if (isSet(at(restart, 'notification')) && !isTrue(at(restart, 'enabled')))
    context.error(at(restart, 'notification'), 'notification needs gracefulRestart.enabled');
}

function behaviour(neighbor: Field, vrf: string, context: RuleContext): void {
  const hold = at(neighbor, 'holdTime');
  if (integer(hold) < 0) context.error(hold, 'holdTime cannot be negative');
  if (since(context, '1.15')) session(neighbor, context);

  const bfd = at(neighbor, 'bfd');
  if (!isSet(bfd)) return;

  if (vrf !== '') context.error(bfd, 'BFD is not supported in a VRF');
  for (const key of ['transmitInterval', 'receiveInterval']) {
    if (integer(at(bfd, key)) < 0) context.error(at(bfd, key), `${key} cannot be negative`);
  }
}

interface ImportedPrefix {
  readonly route: number;
  readonly subnet: Subnet;
}

function importRoutes(document: Field, context: RuleContext): void {
  const own = text(at(document, 'name'));
  const sources = new Set<string>();
  const selected: ImportedPrefix[] = [];

  for (const [index, route] of items(at(document, 'importRoutes')).entries()) {
    const source = at(route, 'bgpInstance');
    if (text(source) === '') context.error(source, 'bgpInstance is required');
    else if (text(source) === own) context.error(source, 'an instance cannot import from itself');
    if (text(source) !== '' && sources.has(text(source)))
      context.error(source, `routes of ${quote(text(source))} are imported twice`);
    sources.add(text(source));
    prefixes(at(route, 'prefixes'), index, selected, context);
  }
}

function prefixes(list: Field, route: number, selected: ImportedPrefix[], context: RuleContext): void {
  if (items(list).length === 0) context.error(list, 'at least one prefix is required');
  for (const field of items(list)) {
    const subnet = prefixOf(text(field));
    if (subnet === undefined) {
      context.error(field, 'a prefix is required');
      continue;
    }

    if (!isMasked(subnet)) context.error(field, `${quote(text(field))} has host bits set`);
    for (const other of selected) {
      const isComparable = other.route === route || (isMasked(subnet) && isMasked(other.subnet));
      if (isComparable && overlap(other.subnet, subnet))
        context.error(field, `${quote(text(field))} overlaps another prefix`);
    }

    selected.push({ route, subnet });
  }
}
