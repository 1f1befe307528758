/** The default routes that the kernel of a simulated machine has. */
import { isIP } from 'node:net';

export interface DefaultRoute {
  readonly link: string;
  readonly gateway: string;
  /** The route metric. If absent, Talos' default metric applies. */
  readonly metric?: number;
  /** True if the route comes from META or a cloud-init drive. */
  readonly isOfPlatform?: boolean;
}

export const DEFAULT_METRIC = 1024;

/**
 * The routes that the kernel accepts. Talos adds platform routes first and never replaces a route, so a config's gateway with the same metric
 * is dropped.
 */
export function acceptedRoutes(wanted: readonly DefaultRoute[]): readonly DefaultRoute[] {
  return wanted.filter(
    (route) =>
      route.isOfPlatform === true ||
      !otherGateways(route, wanted).some((other) => other.isOfPlatform === true && metricOf(other) === metricOf(route)),
  );
}

/** Packets take the route with the lowest metric, even if its gateway is dead. */
export function usedRoutes(routes: readonly DefaultRoute[]): readonly DefaultRoute[] {
  return routes.filter((route) => otherGateways(route, routes).every((other) => metricOf(other) >= metricOf(route)));
}

function otherGateways({ gateway }: DefaultRoute, routes: readonly DefaultRoute[]): readonly DefaultRoute[] {
  return routes.filter((other) => other.gateway !== gateway && isIP(other.gateway) === isIP(gateway));
}

function metricOf({ metric = DEFAULT_METRIC }: DefaultRoute): number {
  return metric;
}
