/**
 * Lets the nodes judge the settings that Ichor's tables object to or do not know, before a run changes anything. A plan cannot ask: even a dry run
 * hands a machine the cluster's keys.
 */
import { IchorError } from '../../base/errors.ts';
import { comparableVersion } from '../../catalog/builds.ts';
import { triesConfig } from '../../observe/facts/config-trial.ts';
import { wantedForm } from '../../observe/facts/config.ts';
import { type NodeObservation, nodeIn, valueOf } from '../../observe/facts/observation.ts';
import { inWantedFormat } from '../../observe/machine-config/mixed-format.ts';
import { isTalosError } from '../../talos-api/errors.ts';
import { applyConfig, validateInstall } from '../bring-up/index.ts';
import type { Run } from '../core/runner/operation.ts';
import { type OpenNode, openNode, renderedConfig, specOf } from '../core/step/change-node.ts';
import { readRunningConfig, refuseDuringTry } from '../core/step/send-config.ts';
import { NOTHING_CHANGED } from '../../base/no-change.ts';

/** Rejects if a node refuses its config. A node that does not answer, or runs another Talos than the file's, decides when its step sends it. */
export async function validateOnNodes(run: Run): Promise<void> {
  const { findings, accepted = [] } = run.plan;
  const doubted = [...findings, ...accepted].flatMap(({ rule, node }) =>
    rule === 'newer-than-ichor' ? (node ?? []) : [],
  );

  for (const name of new Set(doubted)) {
    const verdict = await verdictOf(run.signal, () => validateOn(name, run));
    if (verdict.kind === 'refused')
      throw new IchorError('refused', `${name} refuses its config: ${verdict.error.message}`, {
        cause: verdict.error,
        hint: `${NOTHING_CHANGED} Correct the setting that \`ichor check\` warns of.`,
      });
  }
}

type Verdict = { readonly kind: 'accepted' | 'unasked' } | { readonly kind: 'refused'; readonly error: Error };

/** `validate` resolves to false if it could not ask the node. */
export async function verdictOf(signal: AbortSignal, validate: () => Promise<boolean>): Promise<Verdict> {
  try {
    return { kind: (await validate()) ? 'accepted' : 'unasked' };
  } catch (reason) {
    if (isTalosError(reason, 'invalid-argument')) return { kind: 'refused', error: reason };
    signal.throwIfAborted();
    // A node that cannot answer has refused nothing, and a broken one must stay rebuildable.
    if (!(reason instanceof IchorError)) throw reason;
    return { kind: 'unasked' };
  }
}

/** Rejects with Talos' error if the running node refuses the config. A node that tries a config is not asked, since that would end the trial. */
export async function dryRunOn(
  seen: NodeObservation,
  { parts: { tools }, signal }: Run,
  configFor: (node: OpenNode) => Promise<string>,
): Promise<boolean> {
  const node = triesConfig(seen) ? undefined : await openNode(seen.node, { ...tools, signal });
  if (node === undefined) return false;
  const config = await configFor(node);
  await refuseDuringTry(node);
  await node.session.applyConfiguration({ config, mode: 'staged', dryRun: true }, node.options);
  return true;
}

async function validateOn(name: string, run: Run): Promise<boolean> {
  const { parts, input, steps, signal } = run;
  const seen = nodeIn(input.observation, name);
  if (seen?.reached.kind === 'maintenance') {
    const install = applyConfig.among(steps).find(({ node }) => node === name);
    return install !== undefined && validateInstall(install, parts.tools, signal);
  }

  if (seen === undefined || valueOf(seen.facts.talos) !== comparableVersion(specOf(parts.tools, name).talos))
    return false;

  const wanted = renderedConfig(parts.tools, name);
  return dryRunOn(seen, run, async (node) =>
    wantedForm(inWantedFormat(wanted, await readRunningConfig(node)), wanted, valueOf(seen.facts.links) ?? []),
  );
}
