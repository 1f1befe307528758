/** Holds back an endpoint change until the new address exists. Until then the nodes keep the old endpoint. */
import { controlPlanes, wantedIp, type Cluster } from '../../spec/model.ts';
import { hasKubeVip } from '../../spec/vip.ts';
import type { ConfigDifference } from '../machine-config/diff.ts';
import { addressesOf } from './node-moves.ts';
import { nodeIn, valueOf, type Observation } from './observation.ts';
import { fieldsBelow } from '../../talos/settings/setting.ts';
import { NODE_IP } from '../../talos/settings/rows/kubelet.ts';
import { TOKEN_ISSUER } from '../../talos/settings/rows/keys.ts';
import { VIP_ADDRESS, VIP } from '../../talos/settings/rows/network.ts';
import {
  ENDPOINT,
  API_CERTIFICATE_NAMES,
  apiServerArguments,
  ETCD_ADVERTISED_SUBNETS,
} from '../../talos/settings/rows/control-plane.ts';

export interface MissingEndpoint {
  readonly why: string;
  /** This says whether the change has to wait for the address. */
  holds(difference: ConfigDifference): boolean;
}

/**
 * Detects a new endpoint address that no node has yet. The result is undefined if the endpoint is unchanged, already exists, or is outside
 * the cluster.
 */
export function missingEndpoint(cluster: Cluster, observation: Observation): MissingEndpoint | undefined {
  const { host } = cluster.endpoint;
  const differencesOf = (name: string): readonly ConfigDifference[] | undefined => {
    const seen = nodeIn(observation, name);
    return seen && valueOf(seen.facts.config)?.differences;
  };
  if (!observation.nodes.some(({ facts }) => valueOf(facts.config)?.differences.some(isEndpointChange)))
    return undefined;

  const planes = controlPlanes(cluster);
  if (host === cluster.network.vip) {
    // kube-vip gets the VIP once every control plane excludes the VIP from its own addresses, within the same round.
    const hasVip = hasKubeVip(cluster)
      ? planes.every(
          ({ name }) => differencesOf(name)?.some((difference) => addsVipExclusion(host, difference)) !== true,
        )
      : planes.some(({ name }) => differencesOf(name)?.some(addsVip) === false);
    return hasVip
      ? undefined
      : { why: `the change is applied once a control plane has the VIP ${host}`, holds: dependsOnNewEndpoint };
  }

  const owner = planes.find((node) => wantedIp(node) === host);
  const seen = owner && nodeIn(observation, owner.name);
  if (seen === undefined || addressesOf(seen)?.includes(host) === true) return undefined;

  return {
    why: `the change is applied once ${seen.node} has the address ${host}, the new endpoint`,
    holds: (difference) =>
      dependsOnNewEndpoint(difference) || (isVipChange(difference) && difference.change === 'removed'),
  };
}

/**
 * Returns the running cluster's endpoint, while the new one does not exist. A joining node gets it for now: without the discovery service,
 * the endpoint is its only way to find the cluster.
 */
export function joiningEndpoint(cluster: Cluster, observation: Observation): string | undefined {
  if (observation.kubernetes.kind === 'unread') return undefined;
  const differences = observation.nodes.flatMap(({ facts }) => valueOf(facts.config)?.differences ?? []);
  const running = differences.find(isEndpointChange)?.from ?? '';
  return URL.canParse(running) && missingEndpoint(cluster, observation) !== undefined ? running : undefined;
}

export function isEndpointChange(difference: ConfigDifference): boolean {
  return ENDPOINT.is(difference);
}

export function isIssuerChange(difference: ConfigDifference): boolean {
  return TOKEN_ISSUER.is(difference) || apiServerArguments('service-account-issuer').is(difference);
}

/** Until Talos 1.13 the endpoint is also the issuer and audience of service account tokens (k8s/control_plane_static_pod.go). */
export function affectsTokens(difference: ConfigDifference): boolean {
  return (
    isEndpointChange(difference) || isIssuerChange(difference) || apiServerArguments('api-audiences').is(difference)
  );
}

function dependsOnNewEndpoint(difference: ConfigDifference): boolean {
  const dropsName = difference.change !== 'added' && API_CERTIFICATE_NAMES.has(difference);
  return dropsName || affectsTokens(difference);
}

/** Returns true if the change sets up this VIP, for Talos or for kube-vip. */
export function introducesVip(vip: string, difference: ConfigDifference): boolean {
  return addsVip(difference) || addsVipExclusion(vip, difference);
}

function addsVipExclusion(vip: string, difference: ConfigDifference): boolean {
  const isFilter = fieldsBelow(NODE_IP, 'validSubnets').has(difference) || ETCD_ADVERTISED_SUBNETS.has(difference);

  return isFilter && difference.to?.includes(`!${vip}/`) === true;
}

function addsVip(difference: ConfigDifference): boolean {
  return isVipChange(difference) && difference.change !== 'removed';
}

/** The VIP is an interface field up to Talos 1.11, and a document afterwards. */
function isVipChange(difference: ConfigDifference): boolean {
  return VIP.is(difference) || VIP_ADDRESS.is(difference);
}
