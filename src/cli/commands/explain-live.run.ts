/** `ichor explain NAME --live`: runs the checks of one feature or hardware profile against the cluster. */
import { IchorError } from '../../base/errors.ts';
import type { IchorContext } from '../context.ts';
import { requireCluster } from '../cluster-file.ts';
import { openBundle } from '../../app/credentials/secrets.ts';
import { openLifecycle } from '../../app/runs/session.ts';
import { Exit } from '../failure.ts';
import { stdoutColours, print, printJson, printProse } from '../output.ts';
import { renderCondition } from '../terminal/conditions.ts';
import { renderEvidence } from '../terminal/status.ts';
import { openEnvironment } from '../world.ts';
import type { ExplainFlags } from './explain.ts';

export async function explainLive(context: IchorContext, flags: ExplainFlags, name: string): Promise<void> {
  const cluster = await requireCluster(context, flags.file);
  const known = [
    ...cluster.features.map((feature) => feature.name),
    ...cluster.nodes.flatMap(({ hardware }) => hardware),
  ];
  if (!known.includes(name))
    throw new IchorError('not-found', `${cluster.file} has no feature or hardware profile ${JSON.stringify(name)}`, {
      hint:
        known.length === 0
          ? 'The cluster file lists no features or hardware.'
          : `The cluster file has ${[...new Set(known)].join(', ')}.`,
    });

  const environment = openEnvironment(context, flags);
  const bundle = await openBundle(context, cluster);
  await using lifecycle = await openLifecycle(context, {
    cluster,
    bundle,
    environment,
    command: 'ichor explain',
  });

  const { plan, conditions } = await lifecycle.status(context.signal);
  const own = conditions.filter((condition) => [`feature-${name}`, `hardware-${name}`].includes(condition.name));
  const steps = plan.steps.filter(({ args }) => args['addon'] === name);

  if (flags.output === 'json') printJson(context, { term: name, conditions: own, steps });
  else {
    const colours = stdoutColours(context);
    for (const condition of own) {
      const evidence = renderEvidence(condition.evidence, cluster.nodes.length);
      printProse(context, [renderCondition(condition, colours), ...evidence.map((line) => `    ${line}`)].join('\n'));
    }
    for (const { reason } of steps) print(context, `  Pending for \`ichor apply\`: ${reason.fact}`);
  }

  if (own.some(({ state }) => state === 'failed')) throw new Exit(3);
}
