/** Opens the cluster for `status` and `doctor`: from its file, or with a talosconfig alone. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import type { RunningCluster } from '../../app/diagnosis/running-cluster.ts';
import { openBundle } from '../../app/credentials/secrets.ts';
import { IchorError } from '../../base/errors.ts';
import { shellWord } from '../../base/shell-word.ts';
import { Silences } from '../../observe/discovery/silences.ts';
import { talosconfigPath, type TalosContext } from '../../secrets/talosconfig.ts';
import { requireCluster } from '../cluster-file.ts';
import type { IchorContext } from '../context.ts';
import type { FileFlags, AccessFlags, WorldFlags } from '../flags.ts';
import { openEnvironment } from '../world.ts';
import { NoClusterFile } from '../../app/project/cluster-file.ts';
import type { Cluster } from '../../spec/model.ts';

export interface ExaminedCluster extends RunningCluster {
  /** Takes the given talosconfig for the user's own, so that its expiry is reported. */
  readonly context: IchorContext;
}

export async function openExaminedCluster(
  context: IchorContext,
  flags: FileFlags & AccessFlags & WorldFlags,
): Promise<ExaminedCluster> {
  const { talosconfig } = flags;
  refuseAccessConflicts(flags);
  if (talosconfig === undefined) {
    const cluster = await requireClusterOrTalosconfig(context, flags);
    const environment = openEnvironment(context, flags);

    return {
      context,
      cluster,
      environment,
      bundle: await openBundle(context, cluster),
      silences: new Silences(environment.clock),
    };
  }

  // The importer is loaded only by a command that needs it.
  const [{ readGivenAccess }, { openRunningCluster }] = await Promise.all([
    import('../../app/credentials/given-access.ts'),
    import('../../app/diagnosis/running-cluster.ts'),
  ]);
  const request = await readGivenAccess(context, { ...flags, talosconfig });
  const own = withOwnConfigs(context, flags, request.context);

  return { context: own, ...(await openRunningCluster(own, { ...request, environment: openEnvironment(own, flags) })) };
}

/** Takes the given configs for the user's own, so that their expiry is reported and the talosconfig's proxy is used. */
export function withOwnConfigs(
  context: IchorContext,
  { talosconfig, kubeconfig = context.env['KUBECONFIG'] }: AccessFlags,
  { proxy }: TalosContext,
): IchorContext {
  return { ...context, env: { ICHOR_PROXY: proxy, ...context.env, TALOSCONFIG: talosconfig, KUBECONFIG: kubeconfig } };
}

/** Throws if the flags contradict each other. */
export function refuseAccessConflicts(flags: FileFlags & AccessFlags): void {
  const { talosconfig, file } = flags;
  const dependent = (['context', 'endpoints', 'kubeconfig'] as const).find((name) => flags[name] !== undefined);
  if (talosconfig === undefined && dependent !== undefined)
    throw new IchorError('invalid-input', `--${dependent} has no effect without --talosconfig`, {
      hint: 'Add --talosconfig FILE.',
    });

  if (talosconfig !== undefined && file !== undefined)
    throw new IchorError('invalid-input', `--talosconfig cannot be combined with the cluster file ${file}`, {
      hint: 'Specify only one of them.',
    });
}

/** Loads the cluster file. If there is none, the error names --talosconfig. */
export function requireClusterOrTalosconfig(context: IchorContext, { file }: FileFlags): Promise<Cluster> {
  return requireCluster(context, file).catch((reason: unknown) => nameTalosconfig(context, reason));
}

function nameTalosconfig(context: IchorContext, reason: unknown): never {
  if (!(reason instanceof NoClusterFile)) throw reason;

  const path = defaultTalosconfig(context);
  const way =
    path === undefined
      ? 'To examine a running cluster without a cluster file, add --talosconfig FILE.'
      : `Add --talosconfig ${shellWord(path)} to examine the cluster that talosctl uses.`;
  throw new IchorError(reason.code, reason.message, { hint: `${way} ${reason.hint}` });
}

/** The file that talosctl would take, if it exists. It is only named, since it may belong to another cluster than the user means. */
function defaultTalosconfig({ cwd, env }: IchorContext): string | undefined {
  try {
    const path = talosconfigPath(env);
    return existsSync(resolve(cwd, path)) ? path : undefined;
  } catch (reason) {
    // Without a home directory, there is no default.
    if (reason instanceof IchorError) return undefined;
    throw reason;
  }
}
