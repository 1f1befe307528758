import { componentsOf } from '../../app/outdated/components.ts';
import { withPublishedReleases } from '../../app/outdated/knowledge.ts';
import { findUpdate, ifNewer, needsReleasesOf } from '../../app/outdated/updates.ts';
import { whyNotWritten, writeVersions } from '../../app/outdated/write-versions.ts';
import { openBundle } from '../../app/credentials/secrets.ts';
import { openLifecycle } from '../../app/runs/session.ts';
import type { Environment } from '../../app/environment/environment.ts';
import { IchorError } from '../../base/errors.ts';
import type { Observation } from '../../observe/facts/observation.ts';
import type { Cluster } from '../../spec/model.ts';
import { requireCluster } from '../cluster-file.ts';
import type { IchorContext } from '../context.ts';
import { Exit } from '../failure.ts';
import { printJson, printProse } from '../output.ts';
import { renderOutdated, type OutdatedRow } from '../terminal/outdated.ts';
import { openEnvironment } from '../world.ts';
import type { OutdatedFlags } from './outdated.ts';
import { chartLoginsOf, resolverOf } from '../../app/credentials/references.ts';

export async function runOutdated(this: IchorContext, flags: OutdatedFlags, ...names: string[]): Promise<void> {
  const cluster = await requireCluster(this, flags.file);
  requireNames(cluster, names);
  const environment = openEnvironment(this, flags);
  const { observation, unread } = flags.offline
    ? { unread: '--offline does not contact nodes' }
    : await observe(this, { cluster, environment, at: flags.at });
  const all = await withPublishedReleases(this, environment, componentsOf(cluster, observation), {
    isLookedUp: (name) => !flags.offline && (names.length === 0 || names.some((one) => needsReleasesOf(one, name))),
    findLogin: chartLoginsOf(cluster, resolverOf(this, cluster)),
  });
  const judged = all
    .filter(({ name }) => names.length === 0 || names.includes(name))
    .map((component) => {
      const update = findUpdate(component, all);
      return { component, update, version: ifNewer(component, flags.patch ? update.patch : update.compatible) };
    });
  const due = judged.flatMap(({ component, version }) =>
    version === undefined || whyNotWritten(component) !== undefined ? [] : { component, version },
  );
  const written = flags.write ? await writeVersions(this, cluster, due) : [];
  const components = judged.map(({ component, update, version }): OutdatedRow => {
    const { name, nodes, running, file, knowledge } = component;
    return {
      name,
      nodes: nodes?.map((node) => node.name),
      running,
      file,
      ...update,
      isOutdated: version !== undefined,
      notWritable: whyNotWritten(component),
      knowledge,
    };
  });
  if (flags.output === 'json') printJson(this, { components, written, unread });
  else printProse(this, renderOutdated({ components, written, unread }, environment.clock.now()));
  if (!flags.write && components.some(({ isOutdated }) => isOutdated)) throw new Exit(2);
}

function requireNames(cluster: Cluster, names: readonly string[]): void {
  const known = new Set(componentsOf(cluster).map(({ name }) => name));
  const unknown = names.find((name) => !known.has(name));
  if (unknown !== undefined)
    throw new IchorError('invalid-input', `${cluster.file} has no component ${unknown}`, {
      hint: `The components are ${[...known].join(', ')}. Specify another cluster file with --file.`,
    });
}

/** Tolerates an unreachable cluster or missing secrets, since the other columns are still useful, for example in CI. */
async function observe(
  context: IchorContext,
  target: { readonly cluster: Cluster; readonly environment: Environment; readonly at: OutdatedFlags['at'] },
): Promise<{ readonly observation?: Observation; readonly unread?: string }> {
  try {
    const lifecycle = await openLifecycle(context, {
      ...target,
      bundle: await openBundle(context, target.cluster),
      command: 'ichor outdated',
    });
    const { observation } = await lifecycle.plan({}, context.signal).finally(() => lifecycle.close());
    const silent = observation.nodes.filter(({ reached }) => reached.kind !== 'secure').map(({ node }) => node);
    if (silent.length > 0) return { observation, unread: `${silent.join(', ')} did not answer as part of the cluster` };

    return observation.kubernetes.kind === 'unread'
      ? { observation, unread: 'the Kubernetes API did not answer' }
      : { observation };
  } catch (reason) {
    if (!(reason instanceof IchorError) || reason.code === 'internal' || context.signal.aborted) throw reason;
    return { unread: reason.message };
  }
}
