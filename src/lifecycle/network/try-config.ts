/**
 * Verifies and keeps a config sent in Talos' try mode. The node reverts that config unless it is sent again in time. No other config may be sent
 * meanwhile: even a dry run would cancel the rollback, and a second try would roll back to the first tried config.
 */
import { KUBERNETES_API_PORT } from '../../base/kubernetes-port.ts';
import { IchorError } from '../../base/errors.ts';
import { monotonic, sleep } from '../../base/system.ts';
import { readAddresses } from '../../observe/facts/identity.ts';
import { nodeIn } from '../../observe/facts/observation.ts';
import { settingDifferences } from '../../observe/machine-config/diff.ts';
import { testOutboundNetwork } from '../../observe/probes/network-tests.ts';
import { controlPlanes } from '../../spec/model.ts';
import { isTalosError } from '../../talos-api/errors.ts';
import {
  isInTryMode,
  readActiveAndStoredConfigs,
  type ActiveAndStoredConfigs,
} from '../../talos-api/resources/machine-config.ts';
import { openNode, specOf, type OpenNode } from '../core/step/change-node.ts';
import { testFirewall } from './firewall-test.ts';
import { missingAddressesAndRoutes } from './network-in-effect.ts';
import { TRY_MS, tryConfig } from '../core/step/send-config.ts';
import { withGatewaysPreferred } from './shadowed-gateway.ts';
import type { ActionOutcome, StepContext } from '../core/step/step-context.ts';
import { FIREWALL } from '../../talos/settings/rows/network.ts';
import { LATER_NODES_UNCHANGED } from '../../base/no-change.ts';

interface Keeping {
  /** The Kubernetes Node name. Without it, nothing that needs Kubernetes is tested. */
  readonly nodeName: string | undefined;
  /** The tried config stays only until the node boots with this one. */
  readonly nextBoot?: string;
  /** The node keeps its addresses, so the other nodes can test a new firewall there. */
  readonly staysInPlace?: boolean;
}

/** Keeps the try-mode config if the node works with it. */
export async function keepTriedConfig(
  name: string,
  context: StepContext,
  { nodeName, nextBoot, staysInPlace = false }: Keeping,
): Promise<ActionOutcome> {
  const trial = await openTrial(name, context);
  if (trial === undefined) return { kind: 'retry', why: `${name} to accept a new connection` };

  const { node, configs } = trial;
  if (configs === undefined || !isInTryMode(configs))
    return { kind: 'retry', why: `${name} to show which config it runs` };

  const mode = nextBoot === undefined ? 'no-reboot' : 'staged';
  const goal: Goal = { config: nextBoot ?? configs.active.text, mode, nodeName, staysInPlace };
  const preferred = await withGatewaysPreferred(node, configs);
  if (preferred === undefined) return keepIfWorking(node, configs, goal, context);

  context.report(
    `${name} also gets its old gateway from its platform, so it tries the new gateway with a lower route metric`,
  );
  await node.session
    .applyConfiguration({ config: configs.persistent?.text ?? '', mode: 'no-reboot' }, node.options)
    .catch(ignoreConnectionLoss);

  return tryInstead(name, preferred, goal, context);
}

interface Goal {
  /** The config to store once the trial has passed. */
  readonly config: string;
  readonly mode: 'no-reboot' | 'staged';
  readonly nodeName: string | undefined;
  readonly staysInPlace: boolean;
}

/** Opens a new connection, because a firewall change does not affect established ones. */
async function openTrial(
  name: string,
  context: StepContext,
): Promise<{ node: OpenNode; configs: ActiveAndStoredConfigs | undefined } | undefined> {
  context.reach.release(name);
  const node = await openNode(name, context);
  return node && { node, configs: await readActiveAndStoredConfigs(node.session, node.options) };
}

const PAUSE_MS = 3_000;

/** Runs a complete trial of `variant`. The step's own loop cannot do this, since it treats any config other than the file's as foreign. */
async function tryInstead(name: string, variant: string, goal: Goal, context: StepContext): Promise<ActionOutcome> {
  const { clock, signal } = context;
  let why = `${name} to answer through its new gateway`;
  let isSent = false;

  for (const end = monotonic(clock) + 2 * TRY_MS; monotonic(clock) < end; await sleep(clock, PAUSE_MS, signal)) {
    const { node, configs } = (await openTrial(name, context).catch(ignoreConnectionLoss)) ?? {};
    if (node === undefined || configs === undefined) continue;
    if (!isSent) {
      if (isInTryMode(configs)) continue;
      isSent = true;
      await tryConfig(node, variant).catch(ignoreConnectionLoss);
      continue;
    }

    if (!isInTryMode(configs)) break;

    const outcome = await keepIfWorking(node, configs, goal, context);
    if (outcome.kind !== 'retry') return outcome;

    why = outcome.why;
  }

  throw new IchorError('failed', `${name} has not kept its new network. It last waited for: ${why}`, {
    hint: `Correct the gateway of ${name} in the file, and run this again. ${LATER_NODES_UNCHANGED}`,
  });
}

/** Ignores connection errors, since a network change can cut off the response to the call that applied it. */
function ignoreConnectionLoss(reason: unknown): undefined {
  if (isTalosError(reason, 'unreachable', 'deadline')) return undefined;
  throw reason;
}

async function keepIfWorking(
  node: OpenNode,
  configs: ActiveAndStoredConfigs,
  { config, mode, nodeName, staysInPlace }: Goal,
  context: StepContext,
): Promise<ActionOutcome> {
  const { name, session, options } = node;
  const lost = await lostReservation(node, configs, context);
  if (lost !== undefined)
    return {
      kind: 'retry',
      why: `${name} to get ${lost} from DHCP (\`ichor export reservations\` writes the reservation)`,
    };

  const missing = await missingAddressesAndRoutes(node, configs);
  if (missing.length > 0)
    return {
      kind: 'retry',
      why: `${name} to have ${missing.join(' and ')} (does the link exist, and is the gateway in its network?)`,
    };

  const results = await testOutboundNetwork(node, configs, context.clock.now());
  for (const result of results) if (result.kind === 'failed') return { kind: 'retry', why: result.waitingFor };
  if (await closesApiServer(name, configs, context))
    return { kind: 'retry', why: `the firewall of ${name} to allow a new connection to port ${KUBERNETES_API_PORT}` };
  if (nodeName !== undefined && !(await hasKubeletRenewedLease(nodeName, configs.active.updatedMs, context)))
    return { kind: 'retry', why: `the kubelet of ${name} to reach the Kubernetes API` };

  const unproven = staysInPlace && nodeName !== undefined && (await whyFirewallUnproven(node, configs, context));
  if (typeof unproven === 'string') return { kind: 'retry', why: unproven };

  // The node may have reverted during the tests. If so, do not reapply the config.
  if ((await readActiveAndStoredConfigs(session, options))?.active.version !== configs.active.version)
    return { kind: 'retry', why: `${name} to show which config it runs` };

  for (const result of results) if (result.kind === 'untested') context.report(`not tested: ${result.why}`);
  await session.applyConfiguration({ config, mode }, options);
  return { kind: 'accepted' };
}

/** Returns the formerly static address if DHCP has not assigned it. Keeping the config would then move the node without consent. */
async function lostReservation(
  { name, session, options }: OpenNode,
  { persistent }: ActiveAndStoredConfigs,
  context: StepContext,
): Promise<string | undefined> {
  const { address } = specOf(context, name);
  if (address.kind !== 'reserved' || persistent?.text.includes(` ${address.ip}/`) !== true) return undefined;
  const addresses = await readAddresses(session, options);
  return addresses.some((cidr) => cidr.startsWith(`${address.ip}/`)) ? undefined : address.ip;
}

function changesFirewall({ active, persistent }: ActiveAndStoredConfigs): boolean {
  return settingDifferences(persistent?.text ?? '', active.text).some(FIREWALL.has);
}

/** Ends the trial of a firewall that cuts off another node, since waiting would only prolong that. */
async function whyFirewallUnproven(
  { name, session, options }: OpenNode,
  configs: ActiveAndStoredConfigs,
  context: StepContext,
): Promise<string | undefined> {
  if (!changesFirewall(configs) || configs.persistent === undefined) return undefined;

  const verdict = await testFirewall(name, context);
  if (verdict.kind !== 'failed') return verdict.kind === 'retry' ? verdict.why : undefined;

  await session
    .applyConfiguration({ config: configs.persistent.text, mode: 'no-reboot' }, options)
    .catch(ignoreConnectionLoss);
  throw verdict.error;
}

/** True if a firewall change blocks new connections to the API server. Kubelets and this run would not notice, since theirs stay open. */
async function closesApiServer(name: string, configs: ActiveAndStoredConfigs, context: StepContext): Promise<boolean> {
  const reached = nodeIn(context.observation, name)?.reached;
  if (reached?.kind !== 'secure' || reached.via !== undefined) return false;
  if (!controlPlanes(context.cluster).some((node) => node.name === name)) return false;
  if (!changesFirewall(configs)) return false;
  return (await context.reach.portState(reached.address, KUBERNETES_API_PORT, context.signal)) === 'filtered';
}

/**
 * True if the kubelet has renewed its Lease after `since`. It renews every 10 s, whereas a Node stays Ready for 40 s after losing contact.
 * Both timestamps come from the node's clock.
 */
async function hasKubeletRenewedLease(
  nodeName: string,
  since: number,
  { kubernetes, signal }: StepContext,
): Promise<boolean> {
  const place = { namespace: 'kube-node-lease', name: nodeName };
  const lease = await kubernetes?.()
    ?.lease(place, { signal })
    .catch(() => undefined);
  signal.throwIfAborted();
  return lease !== undefined && lease.renewedAt > since;
}
