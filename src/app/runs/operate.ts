/** Previews and runs operations on a cluster, and provides their secrets and images. Shared by the CLI and the library. */
import { IchorError } from '../../base/errors.ts';
import { applyConfig } from '../../lifecycle/bring-up/index.ts';
import type { Operation, Plan, RunRequest, RunResult } from '../../lifecycle/core/index.ts';
import type { Lifecycle } from '../../lifecycle/lifecycle.ts';
import type { BundleProtection } from '../../secrets/bundle-file.ts';
import { controlPlanes, type Cluster } from '../../spec/model.ts';
import { prepareRotation } from '../credentials/rotation.ts';
import { hasBundle, openBundle, openOrDraftBundle, throwawayBundle, type RunSecrets } from '../credentials/secrets.ts';
import type { Host } from '../environment/host.ts';
import { createStepPreparation, type FactoryAccess } from './image-factory.ts';
import { openLifecycle, type SessionRequest } from './session.ts';
import { FOREIGN_CERTIFICATE } from '../../reference/start-over.ts';
import { NOTHING_CHANGED } from '../../base/no-change.ts';

export type ClusterTarget = Omit<SessionRequest, 'bundle' | 'command' | 'configs' | 'isThrowaway'>;

export interface OperateRequest extends Omit<RunRequest, 'prepare' | 'onNote'>, Pick<FactoryAccess, 'ask'> {
  /** How the secrets of a new cluster are stored. */
  readonly protection?: BundleProtection;
  /** If false, no schematic is submitted to an Image Factory. */
  readonly submit?: boolean;
}

const CONFIGS = { none: 'samples', parts: 'checked', configs: 'sent', 'configs-if-planned': 'compared' } as const;

export async function withLifecycle<T>(
  host: Host,
  request: SessionRequest,
  task: (lifecycle: Lifecycle) => Promise<T>,
): Promise<T> {
  await using lifecycle = await openLifecycle(host, request);
  return await task(lifecycle);
}

export async function preview(
  host: Host,
  place: ClusterTarget,
  operation: Operation,
): ReturnType<Lifecycle['preview']> {
  const { command, sends } = operation;
  const secrets = await prepareRotation(host, place, await bundleFor(host, place.cluster, operation), operation);
  const configs = sends === 'configs' ? 'checked' : CONFIGS[sends];
  return withLifecycle(host, { ...place, ...secrets, command, configs }, (one) => one.preview(operation, host.signal));
}

export async function operate(
  host: Host,
  given: ClusterTarget,
  operation: Operation,
  request: OperateRequest,
): Promise<RunResult> {
  // Unattended runs get no consents and create no secrets: both need a person.
  const place = operation.isUnattended ? { ...given, confirmed: [], prunes: false } : given;
  const { cluster, environment, confirmed } = place;
  const { keep, ...secrets }: RunSecrets =
    operation.converges && !operation.isUnattended
      ? await openOrDraftBundle(host, cluster, request.protection)
      : await prepareRotation(host, place, await bundleFor(host, cluster, operation), operation);
  let isKept = keep === undefined;
  const session = { ...place, ...secrets, cluster, command: operation.command };
  const configs = (await plansConfigs(host, session, operation)) ? 'sent' : CONFIGS[operation.sends];
  const isSimulated = environment.simulated !== undefined;
  const access = { fetch: environment.fetchImages, confirmed, ask: request.ask, isSimulated };
  const provideImages = request.submit === false ? undefined : createStepPreparation(host, cluster, access);
  const run: RunRequest = {
    ...request,
    ...(host.stopNow && { windDown: AbortSignal.any([host.signal, request.windDown ?? host.signal]) }),
    onPlan(plan, ...rest) {
      if (!isKept) refuseNewSecrets(cluster, plan);
      if (configs !== 'sent' && applyConfig.among(plan.steps).length > 0)
        throw new IchorError('world-moved', 'a machine entered maintenance mode while Ichor was planning', {
          hint: `${NOTHING_CHANGED} Run the same command again.`,
        });
      request.onPlan?.(plan, ...rest);
    },
    onNote: (text) => host.say(text),
    async prepare(steps, signal) {
      await provideImages?.(steps, signal);
      // Write new secrets as late as possible, just before the first machine receives them.
      if (!isKept) await keep?.();
      isKept = true;
    },
  };
  const result = await withLifecycle(host, { ...session, configs }, (one) =>
    one.run(operation, run, host.stopNow ?? host.signal),
  );
  if (!isKept && result.plan !== undefined) refuseNewSecrets(cluster, result.plan);
  if (keep === undefined || !isKept) return result;

  const safeguard = `Keep a copy of ${cluster.secrets} off this computer. You need it to manage or restore the cluster.`;
  const bundleFile = { what: 'cluster secrets', path: cluster.secrets, safeguard };

  return { ...result, saved: [bundleFile, ...(result.saved ?? [])] };
}

function bundleFor(host: Host, cluster: Cluster, { runsWithoutSecrets }: Operation): ReturnType<typeof openBundle> {
  return runsWithoutSecrets && !hasBundle(host, cluster)
    ? throwawayBundle(host, cluster.talos)
    : openBundle(host, cluster);
}

/** True if the plan would send a config. Returns false if the preview fails, since the run then reports the error. */
async function plansConfigs(host: Host, session: SessionRequest, operation: Operation): Promise<boolean> {
  if (operation.sends !== 'configs-if-planned') return false;
  const previewed = await withLifecycle(host, { ...session, sink: undefined }, (lifecycle) =>
    lifecycle.preview(operation, host.signal).catch(() => undefined),
  );
  return applyConfig.among(previewed?.plan.steps ?? []).length > 0;
}

/** A user who lost the bundle of a running cluster must not continue with a new one: machines that join would belong to neither cluster. */
function refuseNewSecrets(cluster: Cluster, plan: Plan): void {
  const all = plan.findings.filter(({ rule }) => rule === 'foreign-node');
  const [foreign] = all;
  if (foreign === undefined) return;

  const plane = all.find(({ node }) => controlPlanes(cluster).some(({ name }) => name === node));
  throw new IchorError(
    'refused',
    `there is no secrets bundle ${cluster.secrets}, and ${foreign.node ?? 'a machine'} is already configured: new secrets would not give access to it`,
    {
      hint: `With an admin's talosconfig, \`ichor secrets import --from-node ${plane?.subject ?? 'ADDRESS'}\` gets the bundle from a control plane. ${FOREIGN_CERTIFICATE}`,
    },
  );
}
