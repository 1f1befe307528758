/** Restarts the workloads of an add-on whose pods do not run its current config, and waits until they are ready again. */
import { recipesOf } from '../../../addons/recipes.ts';
import type { Observation } from '../../../observe/facts/observation.ts';
import type { ActionOutcome, StepContext } from '../../core/step/step-context.ts';
import { addonState, awaitReadiness, unreadyObject } from '../addon-state.ts';
import { defineStep, done, due, pending, type Judgement } from '../../core/step/step-kind.ts';
import type { ClusterStep, Texts } from '../../core/step/step.ts';

type RestartStep = ClusterStep<{
  addon: string;
  title: string;
  /** Absent if the restart follows an update, since the workloads are known only afterwards. */
  workloads?: Texts;
  disruptsPods?: true;
  awaitsOnlyAgent?: true;
  wayBack?: string;
}>;

export const restartAddon = defineStep<RestartStep>({
  kind: 'restart-addon',
  scope: 'control-planes',
  reads: [],
  readsKubernetes: true,
  readsPlatform: true,
  deadlineMs: 20 * 60_000,
  traits: ({ args }) => ({
    isRoutine: true,
    affectsTraffic: true,
    restartsCni: args.addon === 'cni',
    disruptsPods: args.disruptsPods === true,
  }),
  describe: ({ args }) => `restart ${args.workloads?.join(', ') ?? `the ${args.title} pods affected by the changes`}`,
  judge,
  action: { run },
});

function judge({ args }: RestartStep, observation: Observation): Judgement {
  const { installed } = addonState(args.addon, observation);
  if (installed === undefined) return pending(`the objects of ${args.title}`);
  if (installed.stale !== undefined) return due(`${installed.stale.join(', ')} to restart`);

  const first = unreadyObject(args, observation);
  if (first !== undefined) return awaitReadiness(first, args.wayBack);
  if (installed.edits !== undefined)
    return done(`no pod of ${args.title} is restarted while its objects have manual edits`);

  const except = installed.staleUntilDeleted?.join(', ');
  return done(`the pods of ${args.title} run its current config${except ? `, except those of ${except}` : ''}`);
}

async function run({ args }: RestartStep, context: StepContext): Promise<ActionOutcome> {
  const { addons, cluster, signal, report } = context;
  const recipe = recipesOf(cluster).find(({ name }) => name === args.addon);
  const session = context.kubernetes?.();
  if (!session || !addons || !recipe) return { kind: 'retry', why: 'the Kubernetes API to answer' };
  await addons.restart(recipe, { session, signal, report });
  return { kind: 'accepted' };
}
