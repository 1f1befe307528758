/** `ichor check --live`: tests whether every machine can be reached from here, and if not, why. Nothing is changed. */
import { KUBERNETES_API_PORT } from '../../base/kubernetes-port.ts';
import { hasBundle, openBundle, throwawayBundle } from '../../app/credentials/secrets.ts';
import { readAndCheckTalosconfig } from '../../app/credentials/talosconfig-check.ts';
import { withDnsNames } from '../../app/nodes/access.ts';
import { openLifecycle } from '../../app/runs/session.ts';
import { wallClock } from '../../base/system.ts';
import { createTcpProbe } from '../../observe/discovery/tcp-probe.ts';
import { isOutdated } from '../../observe/facts/bundle-state.ts';
import { valueOf, type NodeObservation, type Observation } from '../../observe/facts/observation.ts';
import { type PortProbeResult, describePort } from '../../observe/facts/port-state.ts';
import { byRule } from '../../reference/rules/rules.ts';
import { decodePem } from '../../secrets/bundle.ts';
import type { Finding } from '../../spec/finding.ts';
import type { Cluster } from '../../spec/model.ts';
import type { IchorContext } from '../context.ts';
import type { WorldFlags } from '../flags.ts';
import type { Colours } from '../terminal/colours.ts';
import { renderTable } from '../terminal/table.ts';
import { openEnvironment, type Environment } from '../world.ts';

export interface LiveCheck {
  readonly nodes: readonly LiveNode[];
  readonly findings: readonly Finding[];
  /** True if the bundle exists, so that this cluster's machines can be distinguished from other clusters'. */
  readonly hasSecrets: boolean;
}

interface LiveNode extends Pick<NodeObservation, 'node' | 'reached'> {
  /** True if the node's VM does not exist yet. `apply` creates it. */
  readonly isToBeMade?: true;
}

const PROBE_TIMEOUT_MS = 3_000;

export async function checkLive(context: IchorContext, cluster: Cluster, flags: WorldFlags): Promise<LiveCheck> {
  const environment = openEnvironment(context, flags);
  const hasSecrets = hasBundle(context, cluster);
  const bundle = await (hasSecrets ? openBundle(context, cluster) : throwawayBundle(context, cluster.talos));
  await using lifecycle = await openLifecycle(context, {
    cluster,
    bundle,
    isThrowaway: !hasSecrets,
    environment,
    command: 'ichor check --live',
    at: flags.at,
  });

  const { observation, plan } = await lifecycle.plan({}, context.signal);
  // Without secrets, every configured machine seems to belong to another cluster, so drop that finding.
  const found = hasSecrets ? plan.findings : plan.findings.filter(({ rule }) => rule !== 'foreign-node');

  return {
    nodes: observation.nodes.map(({ node, reached, facts }) => ({
      node,
      reached,
      isToBeMade: valueOf(facts.virtualMachine)?.kind === 'absent' ? true : undefined,
    })),
    findings: [
      ...found,
      ...(plan.accepted ?? []),
      ...(await kubernetesFindings(context, cluster, { observation, environment })),
      ...(await readAndCheckTalosconfig(context, {
        cluster,
        authority:
          hasSecrets && !isOutdated(observation.bundle, 'talos-ca') ? decodePem(bundle.certs.os.crt) : undefined,
        now: wallClock.date(),
      })),
    ],
    hasSecrets,
  };
}

export function renderLive({ nodes, hasSecrets }: LiveCheck, colours: Colours): string {
  const rows = nodes.map(({ node, reached, isToBeMade }) => {
    if (isToBeMade && reached.kind === 'unreachable')
      return [node, '-', 'its virtual machine has not been created yet'];
    switch (reached.kind) {
      case 'secure':
        return [node, reached.address, colours.green('runs its config')];
      case 'maintenance':
        return [node, reached.address, colours.green('in maintenance')];
      case 'foreign':
        return [
          node,
          reached.address,
          hasSecrets
            ? colours.red('in another cluster')
            : 'runs a config; Ichor needs the secrets to identify its cluster',
        ];
      case 'mistaken':
        return [node, reached.address, colours.red('another machine')];
      case 'unreachable':
        return [node, reached.ports?.map(({ address }) => address).join(', ') ?? '-', colours.red(shortState(reached))];
    }
  });
  return renderTable(['NODE', 'ADDRESS', 'STATE'], rows);
}

function shortState({ ports }: { readonly ports?: readonly PortProbeResult[] }): string {
  const states = ports?.map(({ port, state }) => `${port} ${state}`) ?? [];
  return states.length === 0 ? 'not found' : states.join(', ');
}

/**
 * Detects a firewall that allows the Talos port but filters the Kubernetes port. A refused connection is fine, since the API server is down
 * before bootstrap.
 */
async function kubernetesFindings(
  context: IchorContext,
  cluster: Cluster,
  seen: { readonly observation: Observation; readonly environment: Environment },
): Promise<readonly Finding[]> {
  const { clock, dialer, simulated } = withDnsNames(seen.environment, cluster);
  // Simulations have no firewalls.
  if (simulated !== undefined) return [];

  const probe = createTcpProbe(dialer, clock);
  const probes = seen.observation.nodes.map(async ({ node, reached }) => {
    const isControlPlane = cluster.nodes.some(({ name, role }) => name === node && role === 'controlplane');
    if (!isControlPlane || reached.kind !== 'secure') return [];

    const portResult = {
      address: reached.address,
      port: KUBERNETES_API_PORT,
      state: await probe.look(reached.address, KUBERNETES_API_PORT, context.signal, PROBE_TIMEOUT_MS),
    };
    if (portResult.state === 'open' || portResult.state === 'refused') return [];

    return [
      {
        ...byRule('kubernetes-port-closed'),
        message: `${node}: Talos answers, but ${describePort(portResult)}`,
        hint: `Allow TCP port ${KUBERNETES_API_PORT} in the firewalls of this computer, the network and the node.`,
        node,
      } satisfies Finding,
    ];
  });

  return (await Promise.all(probes)).flat();
}
