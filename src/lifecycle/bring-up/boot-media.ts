/** Reports machines that boot an older Talos than the file's, from a medium or from their disk, and cannot get their config from there. */
import { IchorError } from '../../base/errors.ts';
import { minorOf } from '../../catalog/version.ts';
import { nodeIn, valueOf, type NodeObservation, type Observation } from '../../observe/facts/observation.ts';
import type { WantedConfig } from '../../observe/machine-config/wanted-config.ts';
import type { Finding } from '../../spec/finding.ts';
import type { Cluster, NodeSpec } from '../../spec/model.ts';
import type { PlanInput } from '../core/step/draft.ts';
import { findingAboutNode } from '../core/step/node-finding.ts';
import { joiningVersion } from '../kubernetes-upgrade/index.ts';
import { resolveInstallDisk } from '../volumes/index.ts';
import { oldestMedium, routeFrom, unknownKinds } from './install-route.ts';
import { whyNotStartedWith } from './older-install.ts';
import { NOTHING_CHANGED } from '../../base/no-change.ts';

export function bootMediaFindings(
  cluster: Cluster,
  observation: Observation,
  rendered: ReadonlyMap<string, WantedConfig>,
): readonly Finding[] {
  return cluster.nodes.flatMap((node): readonly Finding[] => {
    const seen = nodeIn(observation, node.name);
    const talos = seen?.reached.kind === 'maintenance' ? valueOf(seen.facts.talos) : undefined;
    if (seen === undefined || talos === undefined) return [];

    const wanted = rendered.get(node.name);
    if (valueOf(seen.facts.systemDisk) == null) {
      const arrival = { node, wanted, kubernetes: joiningVersion({ cluster, observation }) };
      const route = routeFrom(talos, arrival);
      if (route.kind === 'none') return [oldMediaFinding(node, talos, route.why, oldestMedium(arrival))];

      const disks = route.kind === 'install-first' ? valueOf(seen.facts.disks) : undefined;
      const isUnjudged = disks !== undefined && resolveInstallDisk(wanted?.config ?? '', disks).kind === 'unjudged';

      return isUnjudged
        ? [
            oldMediaFinding(
              node,
              talos,
              'neither it nor Ichor can evaluate the selector of the install disk',
              minorOf(node.talos),
            ),
          ]
        : [];
    }

    if (unknownKinds(wanted?.config ?? '', talos).length === 0) return [];

    const why = whyNotStartedWith(talos, node, { cluster, observation, wanted });
    return why === undefined ? [] : [oldInstallFinding(node, talos, why)];
  });
}

/** For an operation that cannot leave these machines out, as `apply` does. */
export function refuseUselessMedia({ cluster, observation, rendered }: PlanInput, names: readonly string[]): void {
  const errors = bootMediaFindings(cluster, observation, rendered).filter(({ node = '' }) => names.includes(node));
  if (errors.length === 0) return;

  const hasWorker = cluster.nodes.some(
    ({ name, role }) => role === 'worker' && errors.some(({ node }) => node === name),
  );
  const alternative = hasWorker ? ' To go on without a worker, switch it off.' : '';
  throw new IchorError('refused', errors.map(({ message }) => message).join('; '), {
    hint: `${NOTHING_CHANGED} ${[...new Set(errors.map(({ hint }) => hint))].join(' ')}${alternative}`,
  });
}

/** The Talos version installed on a machine in maintenance mode. Undefined unless that version is too old for `config`. */
export function outdatedInstalledVersion(seen: NodeObservation | undefined, config: string): string | undefined {
  if (seen?.reached.kind !== 'maintenance' || valueOf(seen.facts.systemDisk) == null) return undefined;
  const talos = valueOf(seen.facts.talos);
  return talos !== undefined && unknownKinds(config, talos).length > 0 ? talos : undefined;
}

function oldInstallFinding(node: NodeSpec, talos: string, why: string): Finding {
  return findingAboutNode(node, {
    severity: 'error',
    rule: 'boot-media-too-old',
    message: `${node.name} has Talos ${talos} on its disk, and cannot start on that version before its upgrade to ${node.talos}: ${why}`,
    hint: `If the node is still running, upgrade it first with \`ichor apply\`. Otherwise set \`talos: ${talos}\` for now, or wipe its disk and boot an image of ${node.talos}.`,
  });
}

/** Warns before a reset if the installed Talos, which the node runs afterwards, would reject its config. */
export function resetMediaFindings(node: NodeSpec, seen: NodeObservation, config: string): readonly Finding[] {
  const talos = valueOf(seen.facts.talos);
  if (talos === undefined || unknownKinds(config, talos).length === 0) return [];

  return [
    findingAboutNode(node, {
      severity: 'warning',
      rule: 'boot-media-too-old',
      message: `${node.name} will wait in Talos ${talos}, which refuses its config for ${node.talos}`,
      hint: `\`ichor apply\` then starts the node with ${talos} and upgrades it, if the cluster and the node's settings allow that. To be safe, upgrade the node before the reset.`,
    }),
  ];
}

function oldMediaFinding(node: NodeSpec, talos: string, why: string, oldest: string): Finding {
  return findingAboutNode(node, {
    severity: 'error',
    rule: 'boot-media-too-old',
    message: `${node.name} waits in Talos ${talos}, which refuses its config for ${node.talos}: ${why}`,
    hint: `Boot it from Talos ${oldest} or later: \`ichor image urls\` prints the URL of ${node.talos}, and \`ichor image usb\` writes a USB drive.${node.boot.server === undefined ? '' : ' A boot server needs the current cluster file.'}`,
  });
}
