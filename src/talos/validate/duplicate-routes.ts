/** Warns of routes that the kernel cannot tell apart, of which Talos installs only one (Talos' `config/container/validate.go`, 1.15). */
import { at, integer, items, text, type Field } from './field.ts';
import type { RuleContext } from './rule.ts';
import { linkRules } from './rules/links.ts';
import { prefixOf } from './subnet.ts';
import { documentsOf, type WholeConfig } from './whole-config.ts';

const DEFAULT_METRIC = 1024;

export function duplicateRoutes(config: WholeConfig, context: RuleContext): void {
  const links = documentsOf(config, ...Object.keys(linkRules)).flatMap((link) => [link, at(link, 'peer')]);
  const routes = [
    ...links.flatMap((link) => items(at(link, 'routes'))).map((route) => ({ route, to: at(route, 'destination') })),
    ...documentsOf(config, 'BlackholeRouteConfig').map((route) => ({ route, to: at(route, 'name') })),
  ];
  const seen = new Set<string>();

  for (const { route, to } of routes) {
    const key = keyOf(route, text(to));
    if (seen.has(key))
      context.warning(
        route,
        'another route has the same destination, metric and table, so Talos installs only one of them',
      );

    seen.add(key);
  }
}

function keyOf(route: Field, destination: string): string {
  const subnet = prefixOf(destination);
  const isIpv6 = `${destination}${text(at(route, 'gateway'))}`.includes(':');
  const network = subnet?.bits ? `${subnet.address >> BigInt(subnet.width - subnet.bits)}/${subnet.bits}` : 'default';
  const table = text(at(route, 'table')).replace(/^(?:unspec)?$/, 'main');

  return [table, isIpv6, network, integer(at(route, 'metric')) || DEFAULT_METRIC].join(' ');
}
