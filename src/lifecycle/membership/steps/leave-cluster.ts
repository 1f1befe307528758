/** Removes a departed node's etcd member and its Kubernetes Node. */
import { IchorError } from '../../../base/errors.ts';
import { listKind } from '../../../kubernetes/kinds/kind.ts';
import { PODS } from '../../../kubernetes/kinds/pods.ts';
import type { ObjectServer } from '../../../kubernetes/port.ts';
import { openNode } from '../../core/step/change-node.ts';
import type { ActionOutcome, StepContext } from '../../core/step/step-context.ts';
import { nodeIn, valueOf, type EtcdMember, type Observation } from '../../../observe/facts/observation.ts';
import { isVoter } from '../../../observe/facts/node-state.ts';
import { defineStep, done, due, GO, pending, type Admission, type Judgement } from '../../core/step/step-kind.ts';
import type { NodeStep } from '../../core/step/step.ts';

type MemberStep = NodeStep<{
  memberId: string;
  /** The member's name, if it differs from the node's. */
  name?: string;
  /** The node is a worker that reuses the member's name. */
  isNamesake?: true;
}>;

type DeleteStep = NodeStep<{
  name: string;
  /** The same machine registers again under that name, with its volumes. */
  isRenewed?: true;
}>;

export const removeMember = defineStep<MemberStep>({
  kind: 'remove-member',
  scope: 'control-planes',
  reads: ['etcd'],
  deadlineMs: 10 * 60_000,
  outcome: ({ node, args }) => ({
    change: 'remove',
    does: [
      `remove ${args.name === undefined || args.name === node ? 'its etcd member' : `the etcd member ${args.name}`}`,
    ],
  }),
  describe: (step) => `remove the etcd member ${step.args.name ?? step.node}`,
  judge(step, observation) {
    const lists = memberListsFromVoters(observation);
    if (lists.length === 0) return pending('a control plane whose etcd answers');
    return lists.flat().some(({ id }) => id === step.args.memberId)
      ? due(`${step.node} to be removed from etcd`)
      : done(`removed from etcd (remaining members: ${lists[0]?.length ?? 0})`);
  },
  action: { admit: whenNoMember, run: removeFromEtcd },
});

export const deleteNode = defineStep<DeleteStep>({
  kind: 'delete-node',
  scope: 'node',
  reads: [],
  readsKubernetes: true,
  deadlineMs: 10 * 60_000,
  traits: ({ args }) => ({ milestone: 'is-forgotten', ...(args.isRenewed !== true && { deletesNode: args.name }) }),
  outcome: ({ node, args }) => ({
    change: 'remove',
    does: [args.name === node ? 'delete its Node' : `delete the Node ${args.name}`],
  }),
  describe: (step) => `delete the Node ${step.args.name}`,
  judge(step, { kubernetes }): Judgement {
    if (kubernetes.kind === 'unread') return pending(`the Kubernetes API (${kubernetes.why})`);
    return kubernetes.value.nodes.some(({ name }) => name === step.args.name)
      ? due(`the Node ${step.args.name} to be deleted`)
      : done(`${step.args.name === step.node ? 'Node' : `Node ${step.args.name}`} deleted`);
  },
  action: { admit: whenGone, run: removeFromKubernetes },
});

/** Waits until the node is down: a live member leaves etcd by itself, and a live kubelet would have no Node until it restarts. */
function whenGone(step: NodeStep, observation: Observation): Admission {
  const reached = nodeIn(observation, step.node)?.reached;
  return reached?.kind === 'secure'
    ? { kind: 'wait', waitingFor: `${step.node} to be gone`, hint: 'The node is still running with its config.' }
    : GO;
}

/** Like `whenGone`, but does not wait for a worker that merely reuses the member's name. */
function whenNoMember(step: MemberStep, observation: Observation): Admission {
  return step.args.isNamesake === true ? GO : whenGone(step, observation);
}

function memberListsFromVoters({ nodes }: Observation): readonly (readonly EtcdMember[])[] {
  return nodes.flatMap((node) => {
    const etcd = isVoter(node) ? valueOf(node.facts.etcd) : undefined;
    return etcd?.kind === 'member' ? [etcd.members] : [];
  });
}

/** Sends the request to any other healthy voter. */
async function removeFromEtcd(step: MemberStep, context: StepContext): Promise<ActionOutcome> {
  const otherVoter = context.observation.nodes.find((seen) => seen.node !== step.node && isVoter(seen));
  const node = otherVoter === undefined ? undefined : await openNode(otherVoter.node, context);
  if (node === undefined) return { kind: 'retry', why: 'a control plane whose etcd answers' };
  await node.session.etcdRemoveMember(BigInt(`0x${step.args.memberId}`), node.options);
  return { kind: 'accepted' };
}

async function removeFromKubernetes(step: DeleteStep, { kubernetes, signal }: StepContext): Promise<ActionOutcome> {
  const objects = kubernetes?.()?.objects;
  if (objects === undefined) return { kind: 'retry', why: 'the Kubernetes API' };

  const place = { apiVersion: 'v1', plural: 'nodes', name: step.args.name };
  const present = await objects.get(place, { signal });
  if (present === undefined) return { kind: 'accepted' };

  const { uid } = present.metadata;
  if (uid === '') throw new IchorError('failed', `the Node ${place.name} has no UID`);

  await objects.remove(place, uid, { signal });

  // Kubernetes deletes these pods itself within a minute or two, so a failure only delays that.
  if (step.args.isRenewed !== true)
    await deleteDaemonPods(objects, place.name, signal).catch(() => signal.throwIfAborted());

  return { kind: 'accepted' };
}

/** A DaemonSet counts a deleted Node until its pod there changes. Meanwhile `status` would call the CNI not ready. */
async function deleteDaemonPods(objects: ObjectServer, node: string, signal: AbortSignal): Promise<void> {
  const { apiVersion, plural } = PODS;

  for (const { metadata } of await listKind(objects, PODS, { signal }, { fieldSelector: `spec.nodeName=${node}` })) {
    const { name, namespace, uid, ownerReferences } = metadata;
    const isDaemon = ownerReferences.some(({ kind }) => kind === 'DaemonSet');

    if (isDaemon) await objects.remove({ apiVersion, plural, name, namespace }, uid, { signal });
  }
}
