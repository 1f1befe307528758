/**
 * A reset leaves the old Talos on the disk. If the file names the next minor, the machine gets its config in the installed version's format
 * and is upgraded after it joins.
 */
import { isAtLeastMinor, minorOf } from '../../catalog/version.ts';
import { earlierReleases, supportsKubernetes } from '../../catalog/versions.ts';
import { knownIpsIn } from '../../observe/facts/known-ips.ts';
import { nodeIn, valueOf, type Observation } from '../../observe/facts/observation.ts';
import type { WantedConfig } from '../../observe/machine-config/wanted-config.ts';
import { etcdStarters } from '../../spec/etcd-starter.ts';
import type { Cluster, NodeSpec } from '../../spec/model.ts';
import { errorsByKnownRules } from '../../talos/validate/validate.ts';

/** Returns the config in the first format that the given older Talos accepts. */
export function configFor(talos: string, wanted: WantedConfig | undefined): string | undefined {
  return wanted?.older?.().find((form) => errorsByKnownRules(form, { talos, mode: 'metal' }).length === 0);
}

/** Why the node cannot start with the Talos on its disk; undefined when it can. */
export function whyNotStartedWith(
  installed: string,
  node: NodeSpec,
  {
    cluster,
    observation,
    wanted,
  }: { readonly cluster: Cluster; readonly observation: Observation; readonly wanted: WantedConfig | undefined },
): string | undefined {
  if (!isAtLeastMinor(installed, minorOf(earlierReleases(node.talos)[0] ?? node.talos)))
    return 'an upgrade goes one minor at a time';
  if (!supportsKubernetes(installed, node.kubernetes)) return `it cannot run Kubernetes ${node.kubernetes}`;
  if (configFor(installed, wanted) === undefined) return 'the file has settings that this version does not support';
  if (node.role === 'worker') return undefined;

  const planes = etcdStarters(cluster, knownIpsIn(observation)).flatMap(({ name }) => nodeIn(observation, name) ?? []);
  const running = planes.filter(({ reached }) => reached.kind === 'secure');

  // An etcd cluster runs at the version of its oldest member. A new cluster gets the version of the control plane that starts it.
  const isJoinable = (running.length > 0 ? running : planes.slice(0, 1)).some(
    ({ facts }) =>
      valueOf(facts.systemDisk) != null && isAtLeastMinor(installed, minorOf(valueOf(facts.talos) ?? node.talos)),
  );

  return isJoinable ? undefined : 'its etcd may be too old to join the other control planes';
}
