/** How a command that imports reaches a cluster with a talosconfig alone. */
import type { Environment } from '../../app/environment/environment.ts';
import type { ClusterAccess } from '../../app/import/cluster-access.ts';
import { wayInFrom } from '../../app/project/other-files.ts';
import { wallClock } from '../../base/system.ts';
import { createSocketKubernetesConnector } from '../../kubernetes/sockets.ts';
import { decodePem } from '../../secrets/bundle.ts';
import type { TalosContext } from '../../secrets/talosconfig.ts';
import { createTalosConnector } from '../../talos-api/sockets.ts';
import type { IchorContext } from '../context.ts';

interface Choice extends Pick<ClusterAccess, 'skipsUnreachable'> {
  /** Replace those of the talosconfig. */
  readonly endpoints?: readonly string[];
  readonly nodes?: readonly string[];
}

export function talosconfigAccess(
  { cwd, random, signal }: IchorContext,
  environment: Environment,
  { ca, crt, key, endpoints, nodes = [] }: TalosContext,
  choice: Choice,
): ClusterAccess {
  return {
    talos: environment.ports?.talos ?? createTalosConnector(environment),
    kubernetes: environment.ports?.kubernetes ?? createSocketKubernetesConnector(environment),
    credentials: { caPem: decodePem(ca), certPem: decodePem(crt), keyPem: decodePem(key) },
    endpoints: choice.endpoints ?? [...endpoints, ...nodes],
    nodes: choice.nodes ?? [],
    skipsUnreachable: choice.skipsUnreachable,
    otherWayIn: () => wayInFrom(cwd, '.', ['talhelper', 'topf', 'controlplane', 'bundle']),
    now: wallClock.date(),
    random,
    signal,
  };
}
