/**
 * Verifies a config in try mode. Talos accepts an address on a missing link or a route through an unreachable gateway, and only logs the
 * failure.
 */
import { canonicalIp } from '../../spec/ip.ts';
import { readAll } from '../../talos-api/resources/kind.ts';
import type { ActiveAndStoredConfigs } from '../../talos-api/resources/machine-config.ts';
import { addressKind, routeKind } from '../../talos-api/resources/network.ts';
import { configValues } from '../../talos/config-values.ts';
import { effectiveConfig } from '../../talos/effective/effective-config.ts';
import { describeSelector } from '../../talos/effective/links.ts';
import type { OpenNode } from '../core/step/change-node.ts';

/** Describes the addresses and routes that the tried config adds but the node lacks. */
export async function missingAddressesAndRoutes(
  { session, options }: OpenNode,
  configs: ActiveAndStoredConfigs,
): Promise<readonly string[]> {
  const before = addressesAndRoutes(configs.persistent?.text ?? configs.active.text);
  // Include addresses and routes that moved to another link, which may not exist.
  const added = addressesAndRoutes(configs.active.text)
    .filter(({ link, text }) => !before.some((old) => old.link === link && old.text === text))
    .map(({ text }) => text);
  if (added.length === 0) return [];

  const [addresses, routes] = await Promise.all([
    readAll(session, addressKind, options),
    readAll(session, routeKind, options),
  ]);
  const present = new Set([
    ...addresses.map(({ address }) => addressText(address)),
    ...routes.map(({ destination, gateway }) => routeText(destination, gateway)),
  ]);

  return added.filter((part) => !present.has(part));
}

function addressesAndRoutes(config: string): readonly { readonly link: string; readonly text: string }[] {
  return effectiveConfig(configValues(config) ?? []).links.flatMap(({ selector, addresses, routes }) =>
    [...addresses.map(addressText), ...routes.map(({ network, gateway }) => routeText(network, gateway))].map(
      (text) => ({ link: describeSelector(selector), text }),
    ),
  );
}

function addressText(cidr: string): string {
  return `the address ${ipIn(cidr)}`;
}

function routeText(network = '', gateway = ''): string {
  const [, length = '0'] = network.split('/');
  const route = length === '0' ? 'the default route' : `the route to ${ipIn(network)}/${length}`;
  return ['', '0.0.0.0', '::'].includes(gateway) ? route : `${route} by ${ipIn(gateway)}`;
}

function ipIn(cidr: string): string {
  const [ip = ''] = cidr.split('/');
  return canonicalIp(ip);
}
