/** Reports machines that conflict with the file or are missing from it. */
import { shellWord } from '../../../base/shell-word.ts';
import { hasEtcd } from '../../../observe/facts/node-state.ts';
import type { Observation } from '../../../observe/facts/observation.ts';
import type { Inventory } from '../../../observe/inventory/inventory.ts';
import type { UnlistedMachine } from '../../../observe/inventory/unlisted.ts';
import { byRule } from '../../../reference/rules/rules.ts';
import type { Finding } from '../../../spec/finding.ts';
import type { Cluster } from '../../../spec/model.ts';
import { findingAboutNode } from '../step/node-finding.ts';
import { visibleText } from '../../../base/visible-text.ts';
import { runningMachineOf } from '../../../observe/inventory/etcd.ts';

export function inventoryFindings(
  cluster: Cluster,
  observation: Observation,
  inventory: Inventory,
): readonly Finding[] {
  const conflicts = cluster.nodes.flatMap((node) => {
    const conflict = inventory.bindings.find(({ spec }) => spec === node)?.conflict;
    return conflict === undefined ? [] : findingAboutNode(node, { severity: 'error', ...conflict });
  });
  return [
    ...conflicts,
    ...inventory.unlisted.map((machine) => unlistedFinding(machine, otherClusterOf(machine, cluster, observation))),
    ...unlistedEtcdFindings(observation),
  ];
}

/** Reports a machine that is not in the file. An unlisted etcd member has its own rule, because it still counts towards quorum. */
function unlistedFinding({ name, member, registered }: UnlistedMachine, otherCluster: string | undefined): Finding {
  const hint =
    otherCluster !== undefined
      ? `${name} belongs to the cluster ${otherCluster}, which has the same secrets. Manage it with the file of that cluster, or add it to this one.`
      : `If somebody else has added it, run \`git pull\`. Otherwise add it to the cluster file. Only if it is no longer wanted, \`ichor remove ${shellWord(name)}\` wipes it.`;
  if (member !== undefined) {
    const message = `${name} is a member of etcd, but not in the file`;
    return { ...byRule('etcd-member-unnamed'), message, hint };
  }

  const message = `${name} is a Node of the cluster, but not in the file${registered?.ready === true ? '' : '. While it is not Ready, it counts towards `limits.maxUnavailable`, and other workers may wait for it'}`;
  return { ...byRule('node-unnamed'), message, hint };
}

/** The cluster's name on the machine, or for a worker on its control planes, if that is not the file's. */
function otherClusterOf({ member }: UnlistedMachine, file: Cluster, observation: Observation): string | undefined {
  const planes = member === undefined ? (observation.others ?? []) : [runningMachineOf(member, observation)];
  const [name] = planes.flatMap((plane) => plane?.cluster ?? []);
  return name === undefined || name === file.name ? undefined : visibleText(name);
}

function unlistedEtcdFindings({ nodes, others = [] }: Observation): readonly Finding[] {
  return (nodes.some(hasEtcd) ? [] : others).flatMap(({ etcd, placeOf }): readonly Finding[] => {
    if (etcd?.kind !== 'silent' || placeOf !== undefined) return [];
    const message = `a machine that is not in the file may hold this cluster's etcd, so Ichor does not bootstrap a new one: ${etcd.why}`;
    const hint =
      'Add the machine to the cluster file. If you do not need it any more, reset it or switch it off. Then run this again.';
    return [{ ...byRule('etcd-elsewhere'), message, hint }];
  });
}
