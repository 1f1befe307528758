/**
 * The supporting steps of an etcd restore. They ignore disruption limits and never drain: the user has consented to a full outage, and
 * evictions would rely on data that is about to be replaced or no longer matches the running pods.
 */
import { SECRETS } from '../../../kubernetes/kinds/config.ts';
import { getKind } from '../../../kubernetes/kinds/kind.ts';
import { hasRebooted } from '../../../observe/facts/boot-id.ts';
import { hasReportedInBoot } from '../../../observe/facts/kubernetes.ts';
import { nodeIn, valueOf, type Observation } from '../../../observe/facts/observation.ts';
import { nodeReady, type JoinArguments } from '../../bring-up/index.ts';
import { whenIdle } from '../../core/step/admissions.ts';
import { onNode, openNode } from '../../core/step/change-node.ts';
import { sendPower } from '../../core/step/node-power.ts';
import { defineStep, done, due, GO, pending, wait, type Admission, type Judgement } from '../../core/step/step-kind.ts';
import type { ClusterStep, NodeStep, Step, Texts } from '../../core/step/step.ts';
import { dropExtensionCas, pendingRootCa } from '../../../kubernetes/published-cas.ts';
import { requireKubernetes } from '../../core/step/cluster-task.ts';
import { NO_OUTCOME } from '../../core/step/outcome.ts';
import { readRunningConfig } from '../../core/step/send-config.ts';
import { certificateId, isOtherKubernetesCa } from '../old-cas.ts';

/** Empties a member by making it leave etcd, which deletes only etcd's directory. A reset would also erase the node's images and local volumes. */
export const emptyEtcd = defineStep<NodeStep>({
  kind: 'empty-etcd',
  scope: 'node',
  reads: ['stage', 'etcd'],
  deadlineMs: 10 * 60_000,
  traits: () => ({ emptiesEtcd: true }),
  describe: ({ node }) => `remove ${node} from etcd, and delete its copy of the data`,
  outcome: () => ({ does: ['leave etcd'] }),
  judge({ node }, observation) {
    const seen = nodeIn(observation, node);
    const etcd = seen?.reached.kind === 'secure' ? valueOf(seen.facts.etcd) : undefined;
    if (etcd?.kind === 'none') return done('no etcd data remains');
    return (etcd?.kind === 'member' ? due : pending)(`etcd on ${node} to leave`);
  },
  action: {
    settleMs: 30_000,
    admit: whenIdle,
    run: onNode(async (_step, _context, { session, options }) => {
      await session.etcdForfeitLeadership(options);
      await session.etcdLeave(options);
    }),
  },
});

/**
 * Reboots a node to clear stale caches after a restore. Talos does not bump the restored revision, so API watchers silently keep their old
 * cache until they restart.
 */
export const rebootWatchers = defineStep<NodeStep<{ role?: string; isForCa?: true }>>({
  kind: 'reboot-watchers',
  scope: 'node',
  reads: ['stage', 'bootId'],
  deadlineMs: 30 * 60_000,
  traits: () => ({ sharesOutage: true, drains: false }),
  describe: ({ node, args }) =>
    args.isForCa
      ? `reboot ${node} again, so that its pods read the new Kubernetes CA`
      : `reboot ${node}, so that its kubelet and pods drop their cached data`,
  // The outage of the control planes lasts longer, and `recover-etcd` names it.
  outcome: ({ args }) => ({
    does: [args.isForCa ? 'reboot again for the new CA' : 'reboot without a drain'],
    unavailable: args.role !== 'controlplane' && { what: 'every pod on each worker', when: 'while it reboots' },
  }),
  judge({ node }, observation, before) {
    const seen = nodeIn(observation, node);
    if (seen?.reached.kind !== 'secure')
      return pending(`${node} to answer again`, 'The console of the machine shows the progress.');
    if (hasRebooted(seen, before)) return done('rebooted');
    return (valueOf(seen.facts.bootId) === undefined ? pending : due)(`${node} to reboot`);
  },
  action: {
    settleMs: 30_000,
    admit: whenIdle,
    run: onNode((_step, context, node) => sendPower(node, context, { kind: 'reboot' }), { goesAway: true }),
  },
});

/** Restarts the kubelet of a worker that is queued for its reboot, so that it does not act on stale data meanwhile. */
export const refreshKubelet = defineStep<NodeStep>({
  kind: 'refresh-kubelet',
  scope: 'node',
  reads: ['stage'],
  deadlineMs: 10 * 60_000,
  describe: ({ node }) => `restart the kubelet of ${node}, so that it reads the restored data`,
  outcome: () => ({ does: [] }),
  judge: doneOnceCalled('kubelet restarted'),
  action: {
    admit: whenIdle,
    run: onNode((_step, _context, { session, options }) => session.serviceRestart('kubelet', options)),
  },
});

/** A restored Node has the backup's Ready status, so only a kubelet report from the current boot counts. */
export const nodeRejoined = defineStep<NodeStep<JoinArguments>>({
  ...nodeReady,
  kind: 'node-rejoined',
  reads: [...nodeReady.reads, 'bootId'],
  judge(step, observation) {
    const judgement = nodeReady.judge(step, observation);
    // No replan is needed: the kubelet started after the old data was removed, so it will register.
    if (judgement.kind === 'replan') return pending(`${step.node} to register with Kubernetes`);

    const facts = nodeIn(observation, step.node)?.facts;
    const registered = facts && valueOf(facts.kubernetesNode);
    const bootId = facts && valueOf(facts.bootId);
    const isCurrent = registered != null && bootId !== undefined && hasReportedInBoot(registered, bootId);

    return judgement.kind !== 'done' || isCurrent ? judgement : pending(`the kubelet of ${step.node} to report`);
  },
});

/** Clears a NOSPACE alarm that was restored with the snapshot, since the alarm blocks Node status updates. */
export const clearRestoredAlarm = defineStep<NodeStep>({
  kind: 'clear-restored-alarm',
  scope: 'node',
  reads: ['stage', 'etcd'],
  deadlineMs: 10 * 60_000,
  describe: ({ node }) => `defragment etcd on ${node}, and clear the alarm NOSPACE that came with the backup`,
  judge: doneOnceCalled('etcd is defragmented, and its alarm was cleared'),
  action: {
    admit: whenIdle,
    run: onNode(async (_step, _context, { session, options }) => {
      await session.etcdDefragment(options);
      await session.etcdDisarmAlarms(options);
    }),
  },
});

/** Deletes old bootstrap tokens, which become valid again if the backup predates their rotation. */
export const revokeOldTokens = defineStep<ClusterStep<{ ids: Texts }>>({
  kind: 'revoke-old-tokens',
  scope: 'control-planes',
  reads: [],
  readsKubernetes: true,
  deadlineMs: 10 * 60_000,
  describe: () => 'delete the earlier bootstrap token that came with the backup',
  judge: doneOnceCalled('no earlier bootstrap token of Talos is left'),
  action: {
    admit: whenApiAnswers,
    async run({ args }, { kubernetes, signal }) {
      const objects = kubernetes?.()?.objects;
      if (objects === undefined) return { kind: 'retry', why: 'the Kubernetes API' };

      for (const id of args.ids) {
        const place = { apiVersion: 'v1', plural: 'secrets', namespace: 'kube-system', name: `bootstrap-token-${id}` };
        const secret = await getKind(objects, SECRETS, place, { signal });
        // Keep a token that has an expiry, since Talos did not create it.
        if (secret !== undefined && secret.data['expiration'] === undefined)
          await objects.remove(place, secret.metadata.uid, { signal });
      }

      return { kind: 'accepted' };
    },
  },
});

/** Ends the trust in rotated CAs that a backup gives back to metrics-server and other extension API servers. */
export const revokeOldCas = defineStep<ClusterStep<{ ids: Texts }>>({
  kind: 'revoke-old-cas',
  scope: 'control-planes',
  reads: [],
  readsKubernetes: true,
  deadlineMs: 10 * 60_000,
  describe: () => 'revoke the CAs that were rotated after the backup',
  judge: doneOnceCalled('the ConfigMap extension-apiserver-authentication has no old CA'),
  action: {
    admit: whenApiAnswers,
    async run({ args }, context) {
      const isOld = (pem: string): boolean => args.ids.includes(certificateId(pem));
      const why = await dropExtensionCas(requireKubernetes(context).objects, isOld, { signal: context.signal });
      return why === undefined ? { kind: 'accepted' } : { kind: 'retry', why };
    },
  },
});

/** Waits for the controller manager to replace the backup's CA in every namespace. Most programs read it only at their start. */
export const awaitRootCa = defineStep<ClusterStep<{ controlPlane: string }>>({
  kind: 'await-root-ca',
  scope: 'control-planes',
  reads: [],
  readsKubernetes: true,
  deadlineMs: 15 * 60_000,
  describe: () => 'wait until Kubernetes gives pods the new CA',
  outcome: () => NO_OUTCOME,
  judge: doneOnceCalled(
    'every namespace has the new CA',
    'The data is restored. The log of kube-controller-manager shows what keeps it from writing that ConfigMap, such as an admission webhook. Fix that, and then run `ichor reboot NODE` for each node that was not erased.',
  ),
  action: {
    admit: whenApiAnswers,
    async run({ args }, context) {
      const node = await openNode(args.controlPlane, context);
      if (node === undefined) return { kind: 'retry', why: `${args.controlPlane} to answer` };
      const config = await readRunningConfig(node);
      const isOld = (pem: string): boolean => isOtherKubernetesCa(pem, config);
      const why = await pendingRootCa(requireKubernetes(context).objects, isOld, { signal: context.signal });
      return why === undefined ? { kind: 'accepted' } : { kind: 'retry', why };
    },
  },
});

function whenApiAnswers(_step: Step, { kubernetes }: Observation): Admission {
  return kubernetes.kind === 'read' ? GO : wait('the Kubernetes API');
}

/** Builds the judge for a call that is synchronous and idempotent. */
function doneOnceCalled(evidence: string, hint?: string) {
  return (step: Step, _observation: Observation, _before?: Observation, accepted = 0): Judgement =>
    accepted === 0 ? due(step.waitingFor, hint) : done(evidence);
}
