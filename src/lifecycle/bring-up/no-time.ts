/** Stops the install of a machine that has no time, unless its config may cure that. */
import { isIP } from 'node:net';
import { IchorError } from '../../base/errors.ts';
import { isContainer } from '../../catalog/platforms.ts';
import { isAtLeastMinor } from '../../catalog/version.ts';
import { missingTimeText, readMissingTime } from '../../observe/facts/missing-time.ts';
import { nodeIn, valueOf, type MissingTime } from '../../observe/facts/observation.ts';
import { whyNoTimeServer } from '../../observe/probes/network-tests.ts';
import { byRule } from '../../reference/rules/rules.ts';
import { acceptanceHint, isAccepted, markAccepted } from '../../spec/accept.ts';
import type { Finding } from '../../spec/finding.ts';
import { isInside } from '../../spec/ip.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { isTalosError } from '../../talos-api/errors.ts';
import { configValues } from '../../talos/config-values.ts';
import { effectiveConfig, type EffectiveConfig } from '../../talos/effective/effective-config.ts';
import { ipOf } from '../../talos/effective/links.ts';
import { specOf, type OpenNode } from '../core/step/change-node.ts';
import type { Draft } from '../core/step/draft.ts';
import { findingAboutNode } from '../core/step/node-finding.ts';
import type { StepContext } from '../core/step/step-context.ts';
import { traitsOf } from '../core/step/step-kind.ts';
import { DEFAULT_TIME_SERVER, timeHint } from '../../catalog/time.ts';

/** How the machine will ask for time once it has its config. */
interface TimeSource extends Pick<MissingTime, 'servers' | 'usesNts'> {
  /** A server or the protocol is not among those that have failed. */
  readonly isUntried: boolean;
  /** A server's name may resolve differently. */
  readonly hasOtherLookup: boolean;
}

/** Reports a machine whose config changes nothing about its way to a time server. */
export function noTimeFindings({ input, steps }: Draft, node: NodeSpec): readonly Finding[] {
  const fact = nodeIn(input.observation, node.name)?.facts.missingTime;
  const missing = fact && valueOf(fact);
  if (missing?.isOverdue !== true) return [];

  const source = timeSourceOf(node, input.rendered.get(node.name)?.config ?? '', missing);
  if (source === undefined || source.isUntried || source.hasOtherLookup) return [];

  const installs = steps.filter((step) => step.node === node.name && traitsOf(step).enrollsMachine === true);
  return [{ ...noTime(node, source), certain: 'always', stops: installs.map(({ id }) => id) }];
}

/**
 * Checks right before the config is sent, since the plan may predate the machine's boot. The machine also tries the config's own time servers.
 * Returns a wait reason while the first sync may still come.
 */
export async function assertTime(context: StepContext, open: OpenNode, config: string): Promise<string | undefined> {
  const node = specOf(context, open.name);
  const missing = isContainer(node) ? undefined : await readMissingTime(open.session, open.options);
  const source = missing && timeSourceOf(node, config, missing);
  if (missing === undefined || source === undefined) return undefined;

  const finding = noTime(node, source);
  if (markAccepted(context.cluster, [finding]).some(isAccepted)) return undefined;
  if (await mayAnswer(open, source)) return undefined;
  if (!missing.isOverdue) return `${node.name} to get its time from ${source.servers.join(' or ')}`;

  throw new IchorError('refused', finding.message, {
    hint: `Nothing was sent to the machine. ${finding.hint} ${acceptanceHint([finding])}`,
  });
}

function noTime(node: NodeSpec, source: TimeSource): Finding {
  return findingAboutNode(node, {
    ...byRule('no-time'),
    message: `\`${node.name}\` ${missingTimeText(source)}. Until its clock is set, Talos starts neither etcd nor the kubelet`,
    hint: timeHint(source.usesNts),
  });
}

/** Undefined if the present failure says nothing about the configured node: it will not wait for time, or will be on another network. */
function timeSourceOf({ talos }: NodeSpec, config: string, missing: MissingTime): TimeSource | undefined {
  const effective = effectiveConfig(configValues(config) ?? []);
  const { host, timeservers, nameservers, links } = effective;
  if (!host.asksTimeServers || host.hasTimeSyncTimeout === true || changesNetwork(effective, missing)) return undefined;

  // A server that starts with a slash is a PTP device.
  if (timeservers.some((server) => server.startsWith('/'))) return undefined;

  const keepsLease = links.length === 0 || links.some(({ dhcp }) => dhcp);
  const inherited = keepsLease ? missing.servers : [DEFAULT_TIME_SERVER];
  const servers = timeservers.length > 0 ? timeservers : inherited;
  const usesNts = missing.usesNts && timeservers.length === 0 && isAtLeastMinor(talos, '1.14');
  const hasOtherResolver =
    nameservers.length === 0 ? !keepsLease : nameservers.some((one) => !missing.nameservers.includes(one));
  const hasHostEntries = /extraHostEntries|StaticHostConfig/.test(config);

  return {
    servers,
    usesNts,
    isUntried: usesNts !== missing.usesNts || servers.some((server) => !missing.servers.includes(server)),
    hasOtherLookup: (hasOtherResolver || hasHostEntries) && servers.some((server) => isIP(server) === 0),
  };
}

/** Another address in the same subnet, behind the same gateway, is the same network. */
function changesNetwork({ links, hasRoutingDaemon }: EffectiveConfig, present: MissingTime): boolean {
  const isInOtherSubnet = (address: string): boolean => !present.addresses.some((own) => isInside(ipOf(address), own));
  return (
    hasRoutingDaemon ||
    links.some(
      ({ isVirtual, mtu, dhcp, addresses, routes }) =>
        isVirtual ||
        mtu !== undefined ||
        (dhcp && present.gateways.length === 0) ||
        addresses.some(isInOtherSubnet) ||
        routes.some(({ gateway = '' }) => !present.gateways.includes(gateway)),
    )
  );
}

/** Has the machine query the servers by plain NTP, twice in case a packet is lost. True if it cannot do that, as before Talos 1.13. */
async function mayAnswer(
  open: OpenNode,
  { servers, usesNts, isUntried, hasOtherLookup }: TimeSource,
): Promise<boolean> {
  if (!isUntried && !hasOtherLookup) return false;
  try {
    for (const server of [...servers, ...servers]) {
      const why = await whyNoTimeServer(open, [server]);
      // The name resolves, so other name servers would not help NTS.
      if (why === undefined) return !usesNts;
      if (hasOtherLookup && why.includes('lookup ')) return true;
    }
    return false;
  } catch (reason) {
    if (isTalosError(reason, 'unimplemented', 'permission-denied', 'deadline')) return true;
    throw reason;
  }
}
