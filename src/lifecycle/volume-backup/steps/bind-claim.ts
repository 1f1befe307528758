/** Gives a PVC that no pod has used yet its folder, so that a restore can fill it before the application first starts. */
import { changeObject } from '../../../kubernetes/change-object.ts';
import { claimAddress, listLocalPathClaims } from '../../../kubernetes/volumes/local-path-claims.ts';
import { defineStep, done, due } from '../../core/step/step-kind.ts';
import type { NodeStep } from '../../core/step/step.ts';
import { nodeObjectName } from '../../core/step/volume-paths.ts';
import { serverOf } from '../../core/step/volume-task.ts';

type BindStep = NodeStep<{ claim: string }>;

/** The scheduler sets this for a pod's node, and local-path then provisions there. */
export const SELECTED_NODE = 'volume.kubernetes.io/selected-node';

export const bindClaim = defineStep<BindStep>({
  kind: 'bind-claim',
  scope: 'control-planes',
  reads: [],
  readsKubernetes: true,
  deadlineMs: 3 * 60_000,
  describe: ({ node, args }) => `bind the PVC ${args.claim} on ${node}`,
  judge: (step, _observation, _before, accepted = 0) =>
    accepted > 0 ? done('the PVC has a folder') : due(step.waitingFor, '`kubectl describe pvc` shows why it has none.'),
  action: {
    async run({ node, args, waitingFor }, context) {
      const { signal, observation } = context;
      const server = serverOf(context);
      if ((await listLocalPathClaims(server, { signal })).some(({ claim }) => claim === args.claim))
        return { kind: 'accepted', evidence: `${args.claim} has a folder` };

      const name = nodeObjectName(node, observation);
      await changeObject(
        server,
        claimAddress(args.claim),
        ({ metadata }) =>
          metadata.annotations?.[SELECTED_NODE] ? undefined : { annotations: { [SELECTED_NODE]: name } },
        { signal },
      );

      return { kind: 'retry', why: waitingFor };
    },
  },
});
