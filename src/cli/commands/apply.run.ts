import { selectNodes } from '../../app/project/cluster-file.ts';
import { converge } from '../../lifecycle/apply/index.ts';
import type { BundleProtection } from '../../secrets/bundle-file.ts';
import { withDeferredWarnings, requireClusterAndWarn } from '../cluster-file.ts';
import { runOperation } from '../cluster/run-operation.ts';
import type { IchorContext } from '../context.ts';
import { readPlanFile } from '../plan-file.ts';
import type { ApplyFlags } from './apply.ts';

export async function runApply(this: IchorContext, flags: ApplyFlags): Promise<void> {
  const context = withDeferredWarnings(this, flags, { appliesFile: true });
  if (flags.dryRun) return (await import('./plan.run.ts')).runPlan.call(context, { ...flags, offline: false });

  const cluster = await requireClusterAndWarn(context, flags.file);
  const nodes = flags.node && new Set(selectNodes(cluster, flags.node).map(({ name }) => name));
  const expected = flags.plan === undefined ? undefined : await readPlanFile(context.cwd, flags.plan);
  await runOperation(context, flags, converge({ nodes }), {
    cluster,
    withoutTerminal: 'Add --yes, or save a plan with `ichor plan --out FILE` and run it with --plan FILE.',
    request: {
      ...(expected !== undefined && { expected }),
      protection: bundleProtectionFromFlags(flags),
      submit: flags.submit,
    },
  });
}

function bundleProtectionFromFlags(flags: ApplyFlags): BundleProtection | undefined {
  if (flags.plaintext) return { kind: 'plaintext' };
  return flags.age === undefined ? undefined : { kind: 'recipients', recipients: flags.age };
}
