/**
 * Lets the nodes judge the settings that Ichor's tables object to or do not know, before a run changes anything. A plan cannot ask: even a dry run
 * hands a machine the cluster's keys.
 */
import { IchorError } from '../../base/errors.ts';
import { comparableVersion } from '../../catalog/builds.ts';
import { triesConfig } from '../../observe/facts/config-trial.ts';
import { wantedForm } from '../../observe/facts/config.ts';
import { nodeIn, valueOf } from '../../observe/facts/observation.ts';
import { inWantedFormat } from '../../observe/machine-config/mixed-format.ts';
import { isTalosError } from '../../talos-api/errors.ts';
import { applyConfig, validateInstall } from '../bring-up/index.ts';
import type { Run } from '../core/runner/operation.ts';
import { openNode, renderedConfig, specOf } from '../core/step/change-node.ts';
import { readRunningConfig, refuseDuringTry } from '../core/step/send-config.ts';

/** Rejects if a node refuses its config. A node that does not answer, or runs another Talos than the file's, decides when its step sends it. */
export async function validateOnNodes(run: Run): Promise<void> {
  const { findings, accepted = [] } = run.plan;
  const doubted = [...findings, ...accepted].flatMap(({ rule, node }) =>
    rule === 'newer-than-ichor' ? (node ?? []) : [],
  );
  for (const name of new Set(doubted))
    await validateOn(name, run).catch((reason: unknown) => {
      if (isTalosError(reason, 'invalid-argument'))
        throw new IchorError('refused', `${name} refuses its config: ${reason.message}`, {
          cause: reason,
          hint: 'The plan was not run. Correct the setting that `ichor check` warns of.',
        });
      run.signal.throwIfAborted();
      // A node that cannot answer has refused nothing, and a broken one must stay rebuildable.
      if (!(reason instanceof IchorError)) throw reason;
    });
}

async function validateOn(name: string, { parts: { tools }, input, steps, signal }: Run): Promise<void> {
  const seen = nodeIn(input.observation, name);
  if (seen?.reached.kind === 'maintenance') {
    const install = applyConfig.among(steps).find(({ node }) => node === name);
    const machine = install && (await openNode(name, { ...tools, signal }, 'maintenance'));
    return install && machine && validateInstall(install, tools, machine);
  }
  if (seen === undefined || triesConfig(seen)) return;
  if (valueOf(seen.facts.talos) !== comparableVersion(specOf(tools, name).talos)) return;
  const node = await openNode(name, { ...tools, signal });
  if (node === undefined) return;
  const wanted = renderedConfig(tools, name);
  const running = inWantedFormat(wanted, await readRunningConfig(node));
  const config = wantedForm(running, wanted, valueOf(seen.facts.links) ?? []);
  await refuseDuringTry(node);
  await node.session.applyConfiguration({ config, mode: 'staged', dryRun: true }, node.options);
}
