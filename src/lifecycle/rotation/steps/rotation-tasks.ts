/** The first and last steps of a rotation, which write the bundle and test that the old secrets are rejected. */
import { controlPlanes } from '../../../spec/model.ts';
import type { SecretChange } from '../../../talos/secrets-bundle.ts';
import { changeOf, rotationOf } from '../../core/step/rotation-tools.ts';
import type { StepContext } from '../../core/step/step-context.ts';
import { TRIALS } from '../try-old-secret.ts';
import { valueOf } from '../../../observe/facts/observation.ts';
import { isAtLeast } from '../../../observe/machine-config/secret-stages.ts';
import { SECRET_TITLES } from '../../../talos/secrets-bundle.ts';
import { defineTask } from '../../core/step/cluster-task.ts';
import { NO_OUTCOME } from '../../core/step/outcome.ts';

export const storeSecrets = defineTask({
  kind: 'store-secrets',
  does: 'store the new secrets in the bundle alongside the old ones',
  evidence: 'the bundle has the new secrets',
  outcome: { does: [], before: 'the new secrets are stored in the bundle' },
  run: (secrets, context) => rotationOf(context).store(secrets),
});

export const awaitControlPlanes = defineTask({
  kind: 'await-control-planes',
  does: 'wait for etcd and the Kubernetes API',
  evidence: 'all control planes are healthy',
  outcome: NO_OUTCOME,
  deadlineMs: 30 * 60_000,
  needsApi: true,
  async run(_, { observation }) {
    const node = valueOf(observation.kubernetes)?.nodes.find(({ ready, waitsForCni }) => !ready && !waitsForCni);
    return observation.nodes.some(({ reached }) => reached.kind === 'unreachable') || node !== undefined
      ? `${node?.name ?? 'every node'} to be Ready`
      : undefined;
  },
});

export const tryOldSecrets = defineTask({
  kind: 'try-old-secrets',
  does: 'check that the old credentials are rejected',
  evidence: 'finished testing the old credentials',
  outcome: NO_OUTCOME,
  hint: 'The old and the new secret both stay in the bundle. A CA that the file accepts through a patch stays valid: look for `acceptedCAs`.',
  async run(secrets, context) {
    const results: string[] = [];
    for (const id of secrets) {
      const result = await tryEverywhere(changeOf(context, id), context);
      if ('waitingFor' in result) return result.waitingFor;
      results.push(result.seen);
    }

    for (const result of results) context.report(result);
    return undefined;
  },
});

async function tryEverywhere(
  change: SecretChange,
  context: StepContext,
): Promise<{ readonly seen: string } | { readonly waitingFor: string }> {
  const trials = TRIALS[change.name];
  const title = SECRET_TITLES[change.name];
  if (trials === undefined) return { seen: `no node has the old ${title} any more` };

  const planes = controlPlanes(context.cluster).map(({ name }) => name);
  const tried: string[] = [];

  for (const { node, reached } of context.observation.nodes) {
    if (reached.kind === 'maintenance' || !(trials.isOfWorkers ?? planes.includes(node))) continue;
    if (reached.kind !== 'secure') return { waitingFor: `${node} to answer` };
    if (reached.via !== undefined) continue;

    const control = await trials.run(reached.address, change.next, context, change);
    if (control.kind !== 'accepted') {
      const why = control.kind === 'unknown' ? control.why : 'it is rejected';
      if (trials.mayBeImpossible)
        return {
          seen: `the old ${title} could not be tested on ${node}: the request fails with the new one too (${why})`,
        };
      return { waitingFor: `${node} to accept the new ${title} (${why})` };
    }

    const old = await trials.run(reached.address, change.old, context, change);
    if (old.kind !== 'refused' || (await trials.run(reached.address, change.next, context, change)).kind !== 'accepted')
      return { waitingFor: `${node} to reject the old ${title}${old.kind === 'unknown' ? ` (${old.why})` : ''}` };

    tried.push(node);
  }

  return { seen: `the old ${title} is rejected by ${tried.join(', ')}` };
}

export const finishSecrets = defineTask({
  kind: 'finish-rotation',
  does: 'replace the old secrets in the bundle',
  evidence: 'the old secrets were replaced in the bundle',
  outcome: NO_OUTCOME,
  async run(secrets, context) {
    for (const { node, reached, facts } of context.observation.nodes) {
      if (reached.kind === 'maintenance') continue;

      const secretStates = valueOf(facts.rotation)?.secrets;
      if (secretStates === undefined) return `${node} to answer`;

      const isBehind = (id: string): boolean =>
        [secretStates[id]?.running, secretStates[id]?.stored].some(
          (stage) => stage !== undefined && !isAtLeast(stage, id === 'secrets-key' ? 'swapped' : 'new'),
        );
      if (secrets.some(isBehind)) return `${node} to have the new secrets: run the same command again`;
    }
    return rotationOf(context).finish(secrets);
  },
});
