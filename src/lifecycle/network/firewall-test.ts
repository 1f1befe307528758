/**
 * Tests a firewall in its trial: the other nodes must still reach the node's kubelet, etcd and pods. Their open connections survive any rule,
 * so nothing else shows a closed port before the next restart.
 */
import { IchorError } from '../../base/errors.ts';
import { groupBy, nodeNames } from '../../base/node-names.ts';
import type { ProbeResult } from '../../health/object-evidence.ts';
import type { Port } from '../../health/pod-probe/manifests.ts';
import { runPeerProbe, type PeerProbe } from '../../health/pod-probe/peer-probe.ts';
import { nodeIn, valueOf } from '../../observe/facts/observation.ts';
import { configOf } from '../../render/configured.ts';
import { closedPorts } from '../../spec/lint/firewall.ts';
import { withConfigs } from '../../spec/lint/registry.ts';
import { controlPlanes } from '../../spec/model.ts';
import { specOf } from '../core/step/change-node.ts';
import { probeSetting, readyNodes } from '../core/step/probe-setting.ts';
import type { StepContext } from '../core/step/step-context.ts';

const KUBELET_PORT = 10_250;
const ETCD_PORTS = [2379, 2380];
/** Every control plane tests, and so many workers. */
const MAX_WORKERS = 5;

/** Call this before the trial. What fails now is not the new firewall's doing. */
export async function notePathsBeforeFirewall(name: string, context: StepContext): Promise<void> {
  const { probes } = context;
  const results = await probePeers(name, context);
  if (probes !== undefined) probes.beforeFirewall = { ...probes.beforeFirewall, [name]: results };
}

export type FirewallVerdict =
  | { readonly kind: 'passed' }
  | { readonly kind: 'retry'; readonly why: string }
  | { readonly kind: 'failed'; readonly error: IchorError };

/** A run that finds another run's trial knows no old faults, so each one counts. */
export async function testFirewall(name: string, context: StepContext): Promise<FirewallVerdict> {
  const before = context.probes?.beforeFirewall?.[name];
  const hasNoPods = before !== undefined && before.every(({ kind }) => kind !== 'tested');
  const results = hasNoPods ? before : await probePeers(name, context);
  const faults = results.flatMap((result) => {
    if (result.kind !== 'tested') return [];
    const earlier = before?.find(({ node }) => node === result.node);
    const excused = [...(earlier?.kind === 'tested' ? earlier.failed : []), ...knownClosed(name, context)];
    return result.failed.filter((test) => !excused.includes(test)).map((test) => ({ node: result.node, test }));
  });
  if (faults.length > 0) return { kind: 'failed', error: closedError(name, faults) };
  const missing = before?.find(
    ({ kind, node }) => kind === 'tested' && !results.some((one) => one.node === node && one.kind === kind),
  );
  const notRun = results.find((result) => result.kind !== 'tested');
  if (missing !== undefined)
    return {
      kind: 'retry',
      why: `test pods to show that ${missing.node} still reaches ${name}${notRun ? ` (${notRun.why})` : ''}`,
    };
  if (notRun !== undefined) context.report(`not tested: whether ${notRun.node} reaches ${name}: ${notRun.why}`);
  return { kind: 'passed' };
}

/** Empty if no other node is Ready. */
async function probePeers(name: string, context: StepContext): Promise<readonly ProbeResult[]> {
  const [setting, ready] = [probeSetting(context), readyNodes(context.observation)];
  const target = ready.find(({ machine }) => machine === name);
  const planes = new Set(controlPlanes(context.cluster).map((node) => node.name));
  const others = ready.filter((node) => node !== target);
  const ports = [...portsAt(target?.internalIps[0], [KUBELET_PORT]), ...portsAt(etcdHost(name, context), ETCD_PORTS)];
  const peers: PeerProbe['peers'] = [
    ...others.filter(({ machine }) => planes.has(machine)).map((node) => ({ node: node.name, ports })),
    ...others
      .filter(({ machine }) => !planes.has(machine))
      .slice(0, MAX_WORKERS)
      .map((node) => ({ node: node.name, ports: [] })),
  ];
  if (setting === undefined || target === undefined)
    return peers.map(({ node }) => ({ kind: 'untested', node, why: `Kubernetes does not show ${name} as Ready` }));
  return peers.length === 0 ? [] : runPeerProbe({ ...setting, target: target.name, peers });
}

function portsAt(host: string | undefined, ports: readonly number[]): readonly Port[] {
  return host === undefined ? [] : ports.map((port) => ({ name: String(port), host, port }));
}

function etcdHost(name: string, { observation }: StepContext): string | undefined {
  const fact = nodeIn(observation, name)?.facts.etcd;
  const etcd = fact && valueOf(fact);
  const [url] = etcd?.kind === 'member' ? etcd.self.peerUrls : [];
  return url === undefined ? undefined : new URL(url).hostname.replace(/^\[|\]$/g, '');
}

/** The tests that the file is known to fail. The plan has stopped for them, unless the file accepts that. */
function knownClosed(name: string, context: StepContext): readonly string[] {
  const cluster = withConfigs(context.cluster, (node) => configOf(context.cluster, node));
  // The tunnels of the CNIs and of KubeSpan use UDP or ESP.
  return closedPorts(cluster, specOf(context, name)).map(({ need }) =>
    need.protocol === 'tcp' ? String(need.port) : 'pod',
  );
}

function closedError(name: string, faults: readonly Readonly<Record<'node' | 'test', string>>[]): IchorError {
  const paths = [...groupBy(faults, ({ test }) => test)].map(([test, alike]) => {
    const what =
      test === 'pod' ? 'its pods' : `${test === String(KUBELET_PORT) ? 'its kubelet' : 'its etcd'} (TCP port ${test})`;
    return `${nodeNames(alike.map(({ node }) => node))} cannot reach ${what}`;
  });
  return new IchorError('failed', `the new firewall of ${name} was not kept: ${paths.join('; ')}`, {
    hint: 'Allow that traffic with a NetworkRuleConfig, from the address that each node sends from, and run this again. Later nodes were not changed.',
  });
}
