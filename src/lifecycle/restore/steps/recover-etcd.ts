/** Starts etcd on one control plane from a saved database. No other control plane may have etcd data at that point. */
import { IchorError } from '../../../base/errors.ts';
import { nodeIn, valueOf, type Observation } from '../../../observe/facts/observation.ts';
import { admitBootstrap, bootstrapEtcd, bootstrapOnce, type BootstrapArguments } from '../../bring-up/index.ts';
import type { ActionOutcome, StepContext } from '../../core/step/step-context.ts';
import { defineStep, failed, type Judgement } from '../../core/step/step-kind.ts';
import type { NodeStep } from '../../core/step/step.ts';

type RecoverStep = NodeStep<BootstrapArguments & { snapshot: string; revision?: number; stopsPods?: true }>;

export const recoverEtcd = defineStep<RecoverStep>({
  ...bootstrapEtcd,
  kind: 'recover-etcd',
  traits: ({ args }) => ({ startsEtcd: 'restored', restores: { path: args.snapshot, revision: args.revision } }),
  outcome: ({ node, args }) => ({
    goal: 'recover etcd',
    isOfCluster: true,
    does: [`restore etcd on ${node} from ${args.snapshot}`],
    unavailable: args.stopsPods && {
      what: 'the Kubernetes API and every pod on the control planes',
      when: 'until the cluster is back',
    },
  }),
  describe: (step) => `restore etcd on ${step.node} from ${step.args.snapshot}`,
  judge,
  action: { admit: admitBootstrap, run },
});

/**
 * Checks for a failed restore, which Talos does not retry. The upload and Bootstrap calls succeed even if the database is
 * unusable.
 */
function judge(step: RecoverStep, observation: Observation, before?: Observation, accepted = 0): Judgement {
  const node = nodeIn(observation, step.node);
  const etcd = node === undefined ? undefined : valueOf(node.facts.etcd);
  const problem = etcd?.kind === 'none' ? etcd.problem : etcd?.kind === 'silent' ? etcd.why : undefined;
  const [refusal] =
    /(?:error (?:verifying|recovering from the)|failed to recover etcd from the) snapshot.*/s.exec(problem ?? '') ?? [];

  // Until this run has made its call, the error refers to an earlier run's file.
  if (refusal === undefined || accepted === 0) return bootstrapEtcd.judge(step, observation, before, accepted);

  return failed(
    `Talos on ${step.node} cannot restore ${step.args.snapshot}: ${refusal}`,
    'The snapshot file is unchanged. Correct the cause or specify another snapshot, then run this again.',
  );
}

async function run(step: RecoverStep, context: StepContext): Promise<ActionOutcome> {
  const file = context.snapshot;
  if (file === undefined) throw new IchorError('internal', 'no saved database was given');

  return bootstrapOnce(step, context, async ({ session, options }) => {
    const database = await file.look();
    const hint = 'Put the original backup file back, then run this again.';
    if (database === undefined) throw new IchorError('not-found', `${file.path} is gone`, { hint });
    if (database.kind === 'unusable') throw new IchorError('invalid-input', `${file.path} ${database.why}`, { hint });
    await session.etcdRecover(file.read(), options);
    await session.bootstrap({ recoverEtcd: true, skipHashCheck: !database.hasChecksum }, options);
  });
}
