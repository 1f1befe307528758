import { componentsOf } from '../../app/outdated/components.ts';
import { withPublishedReleases } from '../../app/outdated/knowledge.ts';
import { findUpdate, ifNewer, needsReleasesOf } from '../../app/outdated/updates.ts';
import { whyNotWritten, writeVersions } from '../../app/outdated/write-versions.ts';
import { openBundle } from '../../app/credentials/secrets.ts';
import { openLifecycle } from '../../app/runs/session.ts';
import { IchorError } from '../../base/errors.ts';
import type { Observation } from '../../observe/facts/observation.ts';
import type { Cluster } from '../../spec/model.ts';
import { requireClusterOrTalosconfig, refuseAccessConflicts } from '../cluster/examined-cluster.ts';
import type { IchorContext } from '../context.ts';
import { Exit } from '../failure.ts';
import { printJson, printProse } from '../output.ts';
import { readinessRow, renderOutdated, type OutdatedRow } from '../terminal/outdated.ts';
import { openEnvironment } from '../world.ts';
import type { OutdatedFlags } from './outdated.ts';
import { chartLoginsOf, resolverOf } from '../../app/credentials/references.ts';
import { nextUpgrades, type NextUpgrade } from '../../app/outdated/next-upgrades.ts';
import { judgeUpgrades, whyUnread, type ClusterToJudge, type Readiness } from '../../app/outdated/readiness.ts';
import { readTextFileIfThere } from '../../base/text-file.ts';
import { fileFindings } from '../../render/configured.ts';
import type { Finding } from '../../spec/finding.ts';
import type { SecretsBundle } from '../../talos/secrets-bundle.ts';
import { SharedReads } from '../../observe/discovery/shared-reads.ts';

export async function runOutdated(this: IchorContext, flags: OutdatedFlags, ...names: string[]): Promise<void> {
  const source = await openSource(this, flags);
  const { cluster, environment, hasFile } = source;
  requireNames(cluster, names);
  const { observation, unread, judge } = flags.offline ? OFFLINE : await observe(source, flags);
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

  const wanted = nextUpgrades(all).filter(
    ({ name, kind }) => (names.length === 0 || names.includes(name)) && !(flags.patch && kind === 'minor'),
  );
  const judgedUpgrades = flags.write ? [] : ((await judge?.(wanted)) ?? []);
  const upgrades = (hasFile ? judgedUpgrades : judgedUpgrades.map(withoutFile)).map(readinessRow);
  const notExamined = upgrades.length === 0 ? [] : NEVER_EXAMINED;
  const report = { components, written, unread, upgrades, notExamined };

  if (flags.output === 'json') printJson(this, report);
  else printProse(this, renderOutdated({ ...report, hasFile }, environment.clock.now()));
  if (!flags.write && components.some(({ isOutdated }) => isOutdated)) throw new Exit(2);
}

const NEVER_EXAMINED = ['whether the nodes can pull the new images', 'whether your applications work with them'];

interface Source extends Omit<ClusterToJudge, 'bundle' | 'at'> {
  readonly hasFile: boolean;
  openBundle(): Promise<SecretsBundle>;
}

async function openSource(context: IchorContext, flags: OutdatedFlags): Promise<Source> {
  refuseAccessConflicts(flags);
  if (flags.talosconfig === undefined) {
    const cluster = await requireClusterOrTalosconfig(context, flags);
    const ofFile = { host: context, cluster, readFile: readTextFileIfThere, hasFile: true };

    return { ...ofFile, environment: openEnvironment(context, flags), openBundle: () => openBundle(context, cluster) };
  }

  if (flags.write || flags.offline)
    throw new IchorError(
      'invalid-input',
      `--${flags.write ? 'write' : 'offline'} needs a cluster file, so it cannot be combined with --talosconfig`,
      {
        hint: 'Omit one of them. `ichor import cluster` writes a cluster file.',
      },
    );

  // The importer is loaded only by a command that needs it.
  const [{ readTalosContext }, { importInMemory }, { talosconfigAccess }] = await Promise.all([
    import('../../app/import/talos-context.ts'),
    import('../../app/import/in-memory.ts'),
    import('../cluster/talosconfig-access.ts'),
  ]);
  const chosen = await readTalosContext(context, flags);
  const own = { ...context, env: { ICHOR_PROXY: chosen.proxy, ...context.env } };
  const environment = openEnvironment(own, flags);
  const access = talosconfigAccess(own, environment, chosen, { endpoints: flags.endpoints, skipsUnreachable: true });
  const { bundle, ...imported } = await importInMemory(own, access);

  return { ...imported, environment, hasFile: false, openBundle: async () => bundle };
}

/** The places and hints of findings are about a file that the user has never seen. */
function withoutFile(readiness: Readiness): Readiness {
  const plain = ({ severity, rule, message, node }: Finding): Finding => ({
    severity,
    rule,
    message,
    node,
  });

  return { ...readiness, blockers: readiness.blockers.map(plain), warnings: readiness.warnings.map(plain) };
}

function requireNames(cluster: Cluster, names: readonly string[]): void {
  const known = new Set(componentsOf(cluster).map(({ name }) => name));
  const unknown = names.find((name) => !known.has(name));
  if (unknown !== undefined)
    throw new IchorError('invalid-input', `${cluster.file} has no component ${unknown}`, {
      hint: `The components are ${[...known].join(', ')}. Specify another cluster file with --file.`,
    });
}

interface Observed {
  readonly observation?: Observation;
  readonly unread?: string;
  /** Absent if no node answers. */
  readonly judge?: (upgrades: readonly NextUpgrade[]) => Promise<readonly Readiness[]>;
}

const OFFLINE: Observed = { unread: '--offline does not contact nodes' };

/** Tolerates an unreachable cluster or missing secrets, since the other columns are still useful, for example in CI. */
async function observe(source: Source, { at }: OutdatedFlags): Promise<Observed> {
  const { host, cluster, environment, readFile, whyPartial, hasFile } = source;

  try {
    const request = { cluster, environment, at, bundle: await source.openBundle(), sharedReads: new SharedReads() };
    const quiet = hasFile ? host : { ...host, say() {} };
    const lifecycle = await openLifecycle(quiet, { ...request, command: 'ichor outdated', isJournaled: hasFile });
    const { observation, plan } = await lifecycle.plan({}, host.signal).finally(() => lifecycle.close());
    const seen = { observation, unread: whyPartial ?? whyUnread(observation) };
    if (observation.nodes.every(({ reached }) => reached.kind !== 'secure')) return seen;

    const standing = [...plan.findings, ...fileFindings(cluster)];
    return {
      ...seen,
      judge: (upgrades) => judgeUpgrades({ ...request, host, readFile, whyPartial }, upgrades, standing),
    };
  } catch (reason) {
    if (!(reason instanceof IchorError) || reason.code === 'internal' || host.signal.aborted) throw reason;
    return { unread: reason.message };
  }
}
