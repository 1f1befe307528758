/**
 * Tests a firewall in its trial: each required port must still accept its clients, and the other nodes must reach a pod. Open connections survive
 * any rule, so nothing else shows a closed port before the next restart.
 */
import { IchorError } from '../../base/errors.ts';
import { groupBy, nodeNames } from '../../base/node-names.ts';
import type { ProbeResult } from '../../health/object-evidence.ts';
import { runPeerProbe } from '../../health/pod-probe/peer-probe.ts';
import { nodeIn, valueOf } from '../../observe/facts/observation.ts';
import { configOf } from '../../render/configured.ts';
import { isAccepted, markAccepted } from '../../spec/accept.ts';
import type { Finding } from '../../spec/finding.ts';
import { closedPorts } from '../../spec/lint/firewall.ts';
import { withConfigs } from '../../spec/lint/registry.ts';
import { isClient, portId, requiredPorts, type RequiredPort } from '../../spec/lint/required-ports.ts';
import type { ConfiguredCluster } from '../../spec/lint/rule.ts';
import { wantedIp } from '../../spec/model.ts';
import { specOf } from '../core/step/change-node.ts';
import { probeSetting, readyNodes } from '../core/step/probe-setting.ts';
import type { StepContext } from '../core/step/step-context.ts';
import { kubernetesNodeOf } from '../../observe/facts/kubernetes.ts';
import { LATER_NODES_UNCHANGED } from '../../base/no-change.ts';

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

export async function testFirewall(name: string, context: StepContext): Promise<FirewallVerdict> {
  const before = context.probes?.beforeFirewall?.[name];
  const hasNoPods = before !== undefined && before.every(({ kind }) => kind !== 'tested');
  const results = hasNoPods ? before : await probePeers(name, context);
  const faults = newFaults(testedPorts(name, context), results, before);
  const tolerated = toleratedTests(name, context);
  const fatal = faults.filter(({ test }) => !tolerated.includes(test));
  if (fatal.length > 0) return { kind: 'failed', error: closedError(name, fatal) };

  const missing = before?.find(
    ({ kind, node }) => kind === 'tested' && !results.some((one) => one.node === node && one.kind === kind),
  );
  const notRun = results.find((result) => result.kind !== 'tested');
  if (missing !== undefined)
    return {
      kind: 'retry',
      why: `test pods on ${missing.node} to check the new firewall of ${name}${notRun ? ` (${notRun.why})` : ''}`,
    };

  if (notRun !== undefined) {
    const client =
      notRun.node === readyNodes(context.observation).find(({ machine }) => machine === name)?.name
        ? 'a pod'
        : notRun.node;
    context.report(`not tested: whether ${client} reaches ${name}: ${notRun.why}`);
  }

  if (faults.length > 0) context.report(`with the new firewall of ${name}, ${faultsText(faults)}`, 'notice');
  return { kind: 'passed' };
}

function configured({ cluster }: StepContext): ConfiguredCluster {
  return withConfigs(cluster, (node) => configOf(cluster, node));
}

/** The call to a pod stands for the tunnels, which use UDP or ESP. A node cannot stand for a pod that calls another node. */
function testedPorts(name: string, context: StepContext): readonly RequiredPort[] {
  const needs = requiredPorts(configured(context), specOf(context, name));
  return needs.filter((need) => need.protocol === 'tcp' && need.isFromPods !== true);
}

/** The step observes only its own node and the control planes, so the other workers come from Kubernetes' list. */
function readyPeers({ cluster, observation }: StepContext) {
  const observed = readyNodes(observation);
  return cluster.nodes.flatMap((spec) => {
    const node = nodeIn(observation, spec.name)
      ? observed.find(({ machine }) => machine === spec.name)
      : valueOf(kubernetesNodeOf(spec, observation.kubernetes));
    return node?.ready === true ? { ...node, spec } : [];
  });
}

async function probePeers(name: string, context: StepContext): Promise<readonly ProbeResult[]> {
  const setting = probeSetting(context);
  const ready = readyPeers(context);
  const target = ready.find(({ spec }) => spec.name === name);
  const others = ready.filter((node) => node !== target);

  // Workers without a fixed address come first, since the file cannot show that a rule admits them.
  const workers = others
    .filter(({ spec }) => spec.role === 'worker')
    .toSorted((left, right) => Number(wantedIp(left.spec) !== undefined) - Number(wantedIp(right.spec) !== undefined));
  const clients = [...others.filter(({ spec }) => spec.role === 'controlplane'), ...workers.slice(0, MAX_WORKERS)];
  if (setting === undefined || target === undefined)
    return clients.map((one) => ({
      kind: 'untested',
      node: one.name,
      why: `Kubernetes does not show ${name} as Ready`,
    }));

  const needs = testedPorts(name, context);
  const peers = [...clients, target].map((client) => ({
    node: client.name,
    ports: needs.flatMap((need) => {
      const host = need.service === 'etcd' ? etcdHost(name, context) : target.internalIps[0];
      if (host === undefined || !isClient(need, client.spec, target.spec)) return [];
      return { name: portId(need), host, port: need.port };
    }),
  }));

  return runPeerProbe({ ...setting, target: target.name, peers });
}

function etcdHost(name: string, { observation }: StepContext): string | undefined {
  const fact = nodeIn(observation, name)?.facts.etcd;
  const etcd = fact && valueOf(fact);
  const [url] = etcd?.kind === 'member' ? etcd.self.peerUrls : [];
  return url === undefined ? undefined : new URL(url).hostname.replace(/^\[|\]$/g, '');
}

interface Fault {
  readonly node: string;
  readonly test: string;
  /** Undefined for the call to a pod. */
  readonly need: RequiredPort | undefined;
}

/** A run that finds another run's trial knows no old faults. Each one then counts, except on a CNI's port, where not every node listens. */
function newFaults(
  needs: readonly RequiredPort[],
  results: readonly ProbeResult[],
  before: readonly ProbeResult[] | undefined,
): readonly Fault[] {
  return results.flatMap((result) => {
    if (result.kind !== 'tested') return [];

    const earlier = before?.find(({ node }) => node === result.node);
    return result.failed
      .map((test) => ({ node: result.node, test, need: needs.find((need) => portId(need) === test) }))
      .filter(({ test, need }) =>
        earlier?.kind === 'tested' ? !earlier.failed.includes(test) : need?.service !== 'CNI',
      );
  });
}

/**
 * The tests whose failure is only reported. Some the file is known to fail, and the plan has stopped for them unless the file accepts that. A
 * file that accepts closed ports may also close those of the Talos API and the CNI for an address that it does not tell.
 */
function toleratedTests(name: string, context: StepContext): readonly string[] {
  const warning: Finding = { severity: 'warning', rule: 'firewall-closes-port', message: '', node: name };
  const accepts = markAccepted(context.cluster, [warning]).some((one) => isAccepted(one));
  const optional = testedPorts(name, context).filter(
    ({ service, mayBeUnused }) => mayBeUnused === true || (accepts && (service === 'Talos API' || service === 'CNI')),
  );
  const known = closedPorts(configured(context), specOf(context, name)).map(({ need }) => need);

  return [...optional, ...known].map((need) => (need.protocol === 'tcp' ? portId(need) : 'pod'));
}

function faultsText(faults: readonly Fault[]): string {
  const paths = [...groupBy(faults, ({ test }) => test).values()].map((alike) => {
    const [{ need }] = alike;
    const clients = need?.from === 'own-pods' ? 'its own pods' : nodeNames(alike.map(({ node }) => node));
    return `${clients} cannot reach its ${need === undefined ? 'pods' : `${need.service} (TCP port ${need.port})`}`;
  });
  return paths.join('; ');
}

function closedError(name: string, faults: readonly Fault[]): IchorError {
  return new IchorError('failed', `the new firewall of ${name} was not kept: ${faultsText(faults)}`, {
    hint: `Allow that traffic with a NetworkRuleConfig, from the address that each node or pod sends from, and run this again. ${LATER_NODES_UNCHANGED}`,
  });
}
