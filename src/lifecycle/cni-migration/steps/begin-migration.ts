/** Does all that can fail while flannel still runs: the gates, the new CNI's chart, and its images. Then records that the migration has begun. */
import { roughDuration } from '../../../base/duration.ts';
import { noteMigration, type CniInstaller } from '../../../kubernetes/flannel.ts';
import { withSkipOffer } from '../../core/step/wipes.ts';
import { whyStorageWaits } from '../../../kubernetes/gates/storage.ts';
import { hasOtherNodes } from '../../../observe/facts/kubernetes-nodes.ts';
import { readCniImages } from '../../add-ons/index.ts';
import { SKIP_GATES, skippedGates } from '../../core/consent/consent.ts';
import { changeNode } from '../../core/step/change-node.ts';
import { requireKubernetes } from '../../core/step/cluster-task.ts';
import { pullImage } from '../../core/step/pull-image.ts';
import type { ActionOutcome, StepContext } from '../../core/step/step-context.ts';
import { defineStep, done, due } from '../../core/step/step-kind.ts';
import type { ClusterStep, Texts } from '../../core/step/step.ts';

type BeginStep = ClusterStep<{ title: string; installer: CniInstaller; outageMs: number; reboots: Texts }>;

export const beginMigration = defineStep<BeginStep>({
  kind: 'begin-cni-migration',
  scope: 'all',
  reads: ['stage'],
  readsKubernetes: true,
  readsPlatform: true,
  // Allows for a few images, each with Talos' 20-minute pull timeout.
  deadlineMs: 90 * 60_000,
  traits: ({ args }) => ({ needsBackup: 'routine', affectsTraffic: true, beginsOutageMs: args.outageMs }),
  describe: ({ args }) => `prepare the move from flannel to ${args.title}`,
  outcome: ({ args: { title, installer, outageMs, reboots } }) => ({
    goal: migrationGoal(title),
    does: installer === 'ichor' ? [`pull the ${title} images`] : [],
    irreversible: `Ichor cannot switch back to flannel once ${title} is installed`,
    unavailable: reboots.length > 0 && {
      what: 'all pods, Services and DNS',
      when: `for about ${roughDuration(outageMs)}`,
    },
  }),
  judge: (step, _observation, _before, accepted = 0) =>
    accepted > 0 ? done('migration started') : due(step.waitingFor),
  action: { run },
});

export function migrationGoal(title: string): string {
  return `move from flannel to ${title} (experimental)`;
}

async function run({ args }: BeginStep, context: StepContext): Promise<ActionOutcome> {
  const { cluster, signal, report } = context;
  const session = requireKubernetes(context);
  const closed = await whyGatesWait(args.reboots[0], context);
  if (closed !== undefined) return { kind: 'retry', why: withSkipOffer(`the gates: ${closed}`, context) };

  for (const image of args.installer === 'ichor' ? await readCniImages(context, session) : []) {
    report(`all nodes pull ${image}`, 'detail');
    const pulls = cluster.nodes.map(({ name }) =>
      changeNode({ node: name }, context, async (node) => void (await pullImage(node, image, 'cri', context))),
    );
    const retry = (await Promise.all(pulls)).find(({ kind }) => kind === 'retry');
    if (retry !== undefined) return retry;
  }

  await noteMigration(session.objects, args.installer, { signal });
  return { kind: 'accepted' };
}

/** Checked once for all nodes, since no gate that depends on a pod passes during the outage. */
async function whyGatesWait(node: string | undefined, context: StepContext): Promise<string | undefined> {
  const { confirmed, gates, observation, signal } = context;
  if (node === undefined || confirmed.has(SKIP_GATES)) return undefined;

  const skips = skippedGates(confirmed);
  const { objects } = requireKubernetes(context);
  const storage = hasOtherNodes(observation)
    ? await whyStorageWaits(objects, { skips, now: observation.at, signal })
    : undefined;

  return storage ?? gates?.({ node, when: 'before', skips }, signal);
}
