/** Wipes a node, or takes it out of the cluster for good. */
import { IchorError } from '../../base/errors.ts';
import { shellWord } from '../../base/shell-word.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { planOnNode } from '../core/plan/on-node.ts';
import type { Operation } from '../core/runner/operation.ts';
import { RUN_AGAIN } from '../power/index.ts';
import { externalCleanupHint, planRemove, toleranceFindings } from './plan-remove.ts';
import { planReset, type ResetWork } from './plan-reset.ts';
import { resetNode, type ResetStep } from './steps/reset-node.ts';
import { installAdvice } from '../core/plan/consequences.ts';
import { withLostWayToEtcd } from './lost-way-to-etcd.ts';
import { checkNextInstall, nextMediumFindings } from './next-install.ts';
import { withBootServer } from './read-boot-server.ts';
import { bootServerFindings } from './reachability-after-wipe.ts';
import { confirmText } from '../core/consent/consent.ts';

export function reset(
  work: Pick<ResetWork, 'node'> & Partial<Pick<ResetWork, 'what' | 'graceful' | 'off'>>,
): Operation {
  const { node, what = [], graceful = true, off = false } = work;
  return {
    command: 'ichor reset',
    node,
    sends: 'none',
    withoutLease: 'runs',
    idle: `${node} is in maintenance mode, so there is nothing to wipe`,
    stoppedHint: RUN_AGAIN,
    plan(input) {
      const plan = planOnNode(input, node, (draft) => {
        const findings = planReset(draft, { node, what, graceful, off });
        const needsInstall = resetNode.among(draft.steps).some(({ args }) => args.end !== 'back');

        // The verdict on the medium replaces the file's doubt about it.
        const ofMedium = nextMediumFindings(draft);
        const advice = (needsInstall ? installAdvice(input, node) : []).filter(
          ({ rule }) => rule !== 'boot-media-older' || ofMedium.length === 0,
        );

        return [...findings, ...checkNextInstall(draft, node), ...ofMedium, ...advice];
      });

      return withLostWayToEtcd(input, node, plan);
    },
    async readFindings(deps, plan, signal, input) {
      if (!resetNode.among(plan.steps).some(({ args }) => args.systemDisk)) return [];
      const { hasBootServer = false } = await withBootServer(deps, input, node, signal);
      return input.cluster.nodes
        .flatMap((one) => (one.name === node ? bootServerFindings(one, hasBootServer) : []))
        .map((finding) => ({ ...finding, severity: 'notice' as const }));
    },
    end({ input, plan }) {
      const ending = { exit: 0, message: `${node} is wiped as requested${off ? ', and powered off' : ''}` } as const;
      const [step] = resetNode.among(plan.steps);
      if (step?.args.end === 'back' && step.args.endsEtcd !== true) return ending;

      const hint =
        step?.args.endsEtcd === true
          ? '`ichor apply` starts a new, empty cluster. `ichor restore FILE` brings this one back from a backup.'
          : `The node is still in the cluster file: ${setUpText(
              input.cluster.nodes.find(({ name }) => name === node),
              step?.args,
            )}`;

      return { ...ending, hint };
    },
  };
}

/** What sets a wiped node up again. `ichor apply` alone does only if the machine runs, or Ichor can start it, and it has something to boot. */
export function setUpText(
  node: Pick<NodeSpec, 'name' | 'proxmox' | 'power'> | undefined,
  wipe: Pick<ResetStep['args'], 'end' | 'systemDisk'> | undefined,
): string {
  const apply = '`ichor apply` sets it up again.';
  if (node === undefined || wipe === undefined) return apply;
  if (node.proxmox?.api !== undefined)
    return wipe.systemDisk && node.proxmox.source === 'qcow2'
      ? `its VM has nothing to boot, and \`ichor rebuild --node ${shellWord(node.name)}\` gives it a new disk.`
      : apply;

  if (wipe.systemDisk) return `once it has booted Talos from a USB drive, an ISO or the network, ${apply}`;

  return wipe.end === 'off' && node.power === undefined ? `once you have powered it on, ${apply}` : apply;
}

/** `keepsDisk`: the node is switched off with its data. A worker would join again at the next boot; a control plane's etcd would not. */
export function remove({
  node,
  keepsDisk = false,
  deletesVm = false,
}: {
  readonly node: string;
  readonly keepsDisk?: boolean;
  readonly deletesVm?: boolean;
}): Operation {
  if (keepsDisk && deletesVm)
    throw new IchorError('invalid-input', '--keep-disk and --delete-vm cannot be used together', {
      hint: 'Deleting a VM deletes its disks.',
    });
  return {
    command: 'ichor remove',
    goal: `remove ${node} from the cluster`,
    node,
    takesUnlisted: true,
    sends: 'none',
    withoutLease: 'refused',
    idle: `${node} is no longer in the cluster`,
    stoppedHint: `${RUN_AGAIN} If ${node} no longer answers by then, add ${confirmText([`forget:${node}`])}.`,
    plan: (input) =>
      planOnNode(
        input,
        node,
        (draft) => [...planRemove(draft, node, keepsDisk, deletesVm), ...toleranceFindings(draft, node)],
        { isForGood: true },
      ),
    end({ input, plan }) {
      const unwiped = plan.findings.find(({ rule }) => rule === 'not-wiped');
      const hint = [unwiped?.hint, externalCleanupHint(input.cluster, node)].filter(Boolean).join(' ');
      const message = `${node} was removed from the cluster${deletesVm && !unwiped ? ', and its VM was deleted' : ''}${unwiped ? '. It did not answer, so this run did not wipe it' : ''}`;
      return { exit: 0, message, hint: hint === '' ? undefined : hint };
    },
  };
}
