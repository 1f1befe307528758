/** Addresses, routes, names and resolvers in effect. */
import * as z from 'zod';
import { count, defineKind, text, texts, type ResourceKind } from './kind.ts';

export interface AddressStatus {
  /** With prefix length, `10.0.4.101/24`. */
  readonly address: string;
  readonly linkName: string;
  readonly family: string;
  readonly scope: string;
}

export const addressKind: ResourceKind<AddressStatus> = defineKind({
  namespace: 'network',
  type: 'AddressStatuses.net.talos.dev',
  schema: z.object({ address: z.string(), linkName: text, family: text, scope: text }),
  map: ({ address, linkName, family, scope }) => ({ address, linkName, family, scope }),
});

export interface RouteStatus {
  /** With prefix length; empty for a default route. */
  readonly destination: string;
  /** Empty for a directly connected network. */
  readonly gateway: string;
  readonly metric?: number;
}

export const routeKind: ResourceKind<RouteStatus> = defineKind({
  namespace: 'network',
  type: 'RouteStatuses.net.talos.dev',
  schema: z.object({ dst: text, gateway: text, priority: count }),
  map: ({ dst, gateway, priority }) => ({ destination: dst, gateway, metric: priority }),
});

export interface HostnameStatus {
  readonly hostname: string;
  readonly domainname: string;
}

export const hostnameKind: ResourceKind<HostnameStatus> = defineKind({
  namespace: 'network',
  type: 'HostnameStatuses.net.talos.dev',
  id: 'hostname',
  schema: z.object({ hostname: text, domainname: text }),
  map: (spec) => spec,
});

export interface NodeAddresses {
  /** Addresses in CIDR notation. */
  readonly addresses: readonly string[];
}

/** Sets of the node's addresses. The ids are `default`, `current`, `accumulative` and `routed`, plus `<id>-no-k8s` and `<id>-only-k8s`. */
export const nodeAddressKind: ResourceKind<NodeAddresses> = defineKind({
  namespace: 'network',
  type: 'NodeAddresses.net.talos.dev',
  schema: z.object({ addresses: texts }),
  map: (spec) => spec,
});

export const resolversKind: ResourceKind<readonly string[]> = defineKind({
  namespace: 'network',
  type: 'ResolverStatuses.net.talos.dev',
  id: 'resolvers',
  schema: z.object({ dnsServers: texts }),
  map: ({ dnsServers }) => dnsServers,
});
