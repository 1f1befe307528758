/** Checks the inventory before the boot server orders a wipe. The role in the file does not prove that the machine is a worker. */
import { IchorError } from '../../base/errors.ts';
import { shellWord } from '../../base/shell-word.ts';
import { bundleRefusal, outdatedBundle } from '../../lifecycle/core/index.ts';
import type { Lifecycle } from '../../lifecycle/lifecycle.ts';
import { hasEtcd } from '../../observe/facts/node-state.ts';
import { identify, isTarget } from '../../observe/inventory/inventory.ts';
import type { Cluster } from '../../spec/model.ts';

/**
 * Rejects if any of the nodes may not be wiped. A node that is down can be reinstalled even during another run, since that run may be waiting
 * for the node.
 */
export async function checkReinstall(
  lifecycle: Pick<Lifecycle, 'plan' | 'otherRun'>,
  cluster: Cluster,
  nodes: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const { observation } = await lifecycle.plan({}, signal);
  // With an outdated bundle, the wiped node would get no config.
  const outdated = outdatedBundle(observation.bundle);
  if (outdated !== undefined) throw bundleRefusal(outdated);

  const inventory = identify(cluster, observation);
  const machines = nodes.map((name) => inventory.binding(name));
  const inEtcd = machines.find(({ member, seen }) => member !== undefined || hasEtcd(seen))?.spec.name;
  if (inEtcd !== undefined)
    throw new IchorError(
      'refused',
      `the cluster file lists ${inEtcd} as a worker, but its machine is a member of etcd`,
      {
        hint: `Restore \`role: controlplane\`. \`ichor reset ${shellWord(inEtcd)} system-disk\` removes the node from etcd before the wipe.`,
      },
    );

  const holder = machines.some(isTarget) ? await lifecycle.otherRun(signal) : undefined;
  if (holder !== undefined)
    throw new IchorError('refused', `${cluster.name} is being changed by ${holder}`, {
      hint: 'Type the command again when that run has ended.',
    });
}
