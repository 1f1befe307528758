/** Rules of the documents that make or set up network links (Talos' `config/types/network`, 1.12 on). */
import { byteLength, isBase64Of, quote } from '../checks.ts';
import { at, integer, isSet, items, text } from '../field.ts';
import type { Field } from '../field.ts';
import { all, since } from '../rule.ts';
import type { DocumentRules, RuleContext } from '../rule.ts';
import { isMasked, prefixOf } from '../subnet.ts';

export const linkRules: DocumentRules = {
  LinkConfig: all(requireName, addressing),
  DummyLinkConfig: all(requireName, addressing),
  BridgeConfig: all(requireName, addressing),
  BondConfig: all(requireName, bond, bondPrimary, addressing),
  VLANConfig: all(requireName, vlan, addressing),
  VRFConfig: all(requireName, vrf, addressing),
  WireguardConfig: all(requireName, wireguard, addressing),
  VethConfig: all(veth, addressing),
  MacVLANConfig: all(requireName, requireParent, macVlan, addressing),
  VXLANConfig: all(requireName, requireParent, vxlan, addressing),
};

export function requireName(document: Field, context: RuleContext): void {
  if (text(at(document, 'name')) === '') context.error(at(document, 'name'), 'a name is required');
}

function addressing(link: Field, context: RuleContext): void {
  for (const item of items(at(link, 'addresses'))) {
    const address = at(item, 'address');
    if (text(address) === '') context.error(address, 'an address with prefix length is required');
    else if (isUnspecified(text(address)))
      context.error(address, `${quote(text(address))} is not the address of a host`);
    addressScope(item, context);
  }

  for (const route of items(at(link, 'routes'))) {
    routeDestination(at(route, 'destination'), context);
    for (const key of ['destination', 'gateway', 'source']) {
      const field = at(route, key);
      if (isUnspecified(text(field))) {
        const hint = key === 'destination' ? '; leave it out for the default route' : '';
        context.error(field, `${quote(text(field))} cannot be the ${key} of a route${hint}`);
      }
    }
  }
}

function addressScope(item: Field, context: RuleContext): void {
  const scope = at(item, 'scope');
  if (!isSet(scope) || text(scope) === 'global') return;

  if (text(scope) !== 'link' && text(scope) !== 'host')
    context.error(scope, `the scope must be global, link or host, not ${quote(text(scope))}`);
  else if (text(at(item, 'address')).includes(':')) context.error(scope, 'an IPv6 address takes only the scope global');
}

export function routeDestination(destination: Field, context: RuleContext): void {
  const subnet = since(context, '1.15') ? prefixOf(text(destination)) : undefined;
  if (subnet !== undefined && !isMasked(subnet))
    context.warning(destination, `${quote(text(destination))} has host bits set: the route goes to its whole network`);
}

/** True for `0.0.0.0` and `::`, with or without a prefix length. Comparing text is enough, because addresses are already canonical. */
function isUnspecified(address: string): boolean {
  const host = address.split('/')[0];
  return host === '0.0.0.0' || host === '::';
}

function bond(document: Field, context: RuleContext): void {
  if (items(at(document, 'links')).length === 0) context.error(at(document, 'links'), 'a bond needs at least one link');
  const mode = at(document, 'bondMode');
  if (!isSet(mode)) context.error(mode, 'a bond needs its mode');

  // Talos warns about missing delays from 1.12.3 on.
  if (text(mode) !== '802.3ad' || (context.minor === '1.12' && context.patch < 3)) return;

  for (const key of ['miimon', 'updelay', 'downdelay']) {
    if (!isSet(at(document, key))) context.warning(at(document, key), `an 802.3ad bond should set ${key}`);
  }
}

const MODES_WITH_PRIMARY = ['active-backup', 'balance-tlb', 'balance-alb'];

function bondPrimary(document: Field, context: RuleContext): void {
  const primary = at(document, 'primary');
  const reselect = at(document, 'primaryReselect');
  const usesPrimary = MODES_WITH_PRIMARY.includes(text(at(document, 'bondMode')));
  if (!isSet(primary)) {
    if (since(context, '1.15') && usesPrimary && isSet(reselect))
      context.warning(reselect, 'primaryReselect has no effect without primary');
    return;
  }

  if (text(primary) === '' || !items(at(document, 'links')).map(text).includes(text(primary)))
    context.error(primary, `${quote(text(primary))} is not one of the bond's links`);
  if (!usesPrimary) context.error(primary, `primary needs one of the modes ${MODES_WITH_PRIMARY.join(', ')}`);
}

function requireParent(document: Field, context: RuleContext): void {
  if (text(at(document, 'parent')) === '') context.error(at(document, 'parent'), 'the parent link is required');
}

function macVlan(document: Field, context: RuleContext): void {
  const mode = at(document, 'mode');
  if (isSet(mode) && !['bridge', 'private', 'vepa', 'passthru'].includes(text(mode)))
    context.error(mode, `the mode must be bridge, private, vepa or passthru, not ${quote(text(mode))}`);
}

function vxlan(document: Field, context: RuleContext): void {
  const id = at(document, 'id');
  if (integer(id) < 1 || integer(id) >= 2 ** 24) context.error(id, 'the id must be between 1 and 16777215');

  const addresses = [at(document, 'local'), at(document, 'group')].filter((address) => text(address) !== '');
  if (addresses.length > 1) context.error(at(document, 'group'), 'local and group are mutually exclusive');

  for (const address of addresses) {
    if (isUnspecified(text(address))) context.error(address, `${quote(text(address))} is not a usable address`);
  }

  const port = at(document, 'port');
  if (isSet(port) && integer(port) === 0) context.error(port, 'the port must be between 1 and 65535');
}

function vlan(document: Field, context: RuleContext): void {
  const id = at(document, 'vlanID');
  if (integer(id) < 1 || integer(id) > 4094) context.error(id, 'vlanID must be between 1 and 4094');
  if (text(at(document, 'parent')) === '') context.error(at(document, 'parent'), 'a VLAN needs its parent link');
}

const RESERVED_TABLES = new Set(['', 'unspec', 'local', 'main', 'default']);

function vrf(document: Field, context: RuleContext): void {
  const table = at(document, 'table');
  if (RESERVED_TABLES.has(text(table)))
    context.error(table, `a VRF needs a routing table of its own, not ${quote(text(table) || 'unspec')}`);
}

function wireguard(document: Field, context: RuleContext): void {
  key(at(document, 'privateKey'), true, context);
  const port = at(document, 'listenPort');
  if (integer(port) < 0 || integer(port) > 65535) context.error(port, 'listenPort must be between 0 and 65535');

  for (const peer of items(at(document, 'peers'))) {
    key(at(peer, 'publicKey'), true, context);
    key(at(peer, 'presharedKey'), false, context);
    const interval = at(peer, 'persistentKeepaliveInterval');
    if (integer(interval) < 0) context.error(interval, 'the interval cannot be negative');
  }
}

function key(field: Field, isRequired: boolean, context: RuleContext): void {
  if (text(field) === '') {
    if (isRequired) context.error(field, 'a WireGuard key is required');
  } else if (!isBase64Of(text(field), 32)) context.error(field, 'a WireGuard key must be 32 bytes in base64');
}

function veth(document: Field, context: RuleContext): void {
  const peer = at(document, 'peer');
  for (const field of [at(document, 'name'), at(peer, 'name')]) interfaceName(field, context);
  const name = text(at(document, 'name'));
  if (name !== '' && name === text(at(peer, 'name')))
    context.error(at(peer, 'name'), 'both ends of the pair have the same name');
  addressing(peer, context);
}

export function interfaceName(field: Field, context: RuleContext): void {
  const name = text(field);
  if (name === '') context.error(field, 'a name is required');
  else if (byteLength(name) > 15) context.error(field, 'a link name must be at most 15 bytes long');
  else if (name === '.' || name === '..') context.error(field, `${quote(name)} is not a valid link name`);
  else if (/[/:]/.test(name)) context.error(field, 'a link name must not contain / or :');
  else if (/[\s\p{C}\p{Z}]/u.test(name))
    context.error(field, 'a link name must not contain white space or control characters');
}
