/** Collects the cluster data that `ichor doctor` diagnoses. Used by both the CLI and the library. */
import { nameServersOf } from '../../render/configured.ts';
import { podImages } from '../../addons/pod-images.ts';
import { messageOf } from '../../base/errors.ts';
import { withDeadline } from '../../base/system.ts';
import type { Evidence } from '../../health/evidence.ts';
import { gatherEvidence } from '../../health/gather/gather.ts';
import { digestOfBundle } from '../../observe/machine-config/digest.ts';
import { markedWords } from '../../observe/observer/retired-variables.ts';
import { readMarks, readNotedMarks } from '../../observe/observer/variable-record.ts';
import { decodePem } from '../../secrets/bundle.ts';
import type { SecretsBundle } from '../../talos/secrets-bundle.ts';
import type { Host } from '../environment/host.ts';
import { withLifecycle, type ClusterTarget } from '../runs/operate.ts';
import type { ObjectServer } from '../../kubernetes/port.ts';
import type { Cluster } from '../../spec/model.ts';
import { gitHistories } from '../project/git-history.ts';
import { addonSources } from '../runs/addon-sources.ts';
import { findMissingChainItems } from './chain-items.ts';
import { withPlannedCures, type PlanApply } from './cure-plans.ts';
import { withOrigins } from './origins.ts';
import { withVitals } from './vitals.ts';
import { withWipeCosts } from './wipe-costs.ts';
import { openBundle } from '../credentials/secrets.ts';
import { readAndCheckTalosconfig } from '../credentials/talosconfig-check.ts';
import { Silences } from '../../observe/discovery/silences.ts';
import { secretsOf } from '../../spec/node-features.ts';

export { diagnose } from '../../health/diagnose.ts';

interface Examination extends ClusterTarget {
  readonly isProbing?: boolean;
  /** Leaves out the checkout, which takes long to read and holds up no run. */
  readonly isDuringRun?: boolean;
}

/** Gathers the evidence over separate connections, so that a diagnosis can run during an operation. The bundle is the only secret needed. */
export async function examine(
  host: Host,
  {
    cluster,
    environment,
    at,
    onNode,
    isProbing = false,
    isDuringRun = false,
    silences = new Silences(environment.clock),
  }: Examination,
  opened?: SecretsBundle,
): Promise<Evidence> {
  const bundle = opened ?? (await openBundle(host, cluster));
  const { clock } = environment;
  const authority = decodePem(bundle.certs.os.crt);
  const hasFile = cluster.running === undefined;
  const findings = hasFile
    ? await readAndCheckTalosconfig(host, { cluster, authority, now: new Date(clock.now()) })
    : [];
  const probe = {
    name: `ichor-probe-${Buffer.from(host.random.bytes(4)).toString('hex')}`,
    image: podImages(cluster).test,
    nameServers: isProbing && hasFile ? nameServersOf(cluster) : [],
    onLeftover: (reason: unknown) =>
      host.say(`The test pods could not be removed (${messageOf(reason)}). They expire in five minutes.`),
  };
  const options = { clock, findings, onSecrets: host.redactor.add, probe: isProbing ? probe : undefined };
  const session = {
    cluster,
    environment,
    at,
    bundle,
    command: 'ichor status',
    configs: 'samples',
    isJournaled: false,
    skipsGit: true,
    silences,
    onNode,
  } as const;
  const examined = await withLifecycle(host, session, async (lifecycle) => {
    const { evidence, observation } = await lifecycle.status(host.signal, {
      isPatient: true,
      upkeep: { isSummarized: !isDuringRun },
      isDuringRun,
      addEvidence: isDuringRun ? undefined : withVitals(session, lifecycle, host.signal),
      hasSamples: secretsOf(cluster).length > 0,
    });
    const basics = { ...evidence, podImage: probe.image };
    const gathered = await gatherEvidence(basics, { ...options, sessions: lifecycle.sessions }, host.signal);
    await hideVariablesInLogs(host, gathered, session, lifecycle.sessions.kubernetes()?.objects);
    const costed = await withWipeCosts(gathered, observation, lifecycle.sessions.kubernetes(), host.signal);
    const traced = await withOrigins(costed, { cluster, bundle, sessions: lifecycle.sessions }, host.signal);

    return isDuringRun || !hasFile
      ? traced
      : withChainItems(host, cluster, traced, lifecycle.sessions.kubernetes()?.objects);
  });

  return planCures(host, { cluster, environment, at, bundle, silences, isDuringRun }, examined);
}

/** Without the cluster's record, the redactor knows only the values that the file or a node's config has now, and those sent from here. */
async function hideVariablesInLogs(
  { redactor, signal }: Host,
  { nodes, kubernetes }: Evidence,
  { bundle, cluster, environment }: Examination & { readonly bundle: SecretsBundle },
  objects: ObjectServer | undefined,
): Promise<void> {
  const lines = nodes.flatMap(({ logs = {} }) => Object.values(logs).flat()).map(({ text }) => text);
  const recorded = await (kubernetes && objects && readMarks(objects, signal).catch(() => signal.throwIfAborted()));
  const marks = new Set([...(recorded ?? []), ...(await readNotedMarks(environment.store.notes(cluster.name)))]);

  redactor.addFormer(markedWords(lines, marks, digestOfBundle(bundle)));
}

interface Examined extends Examination {
  readonly bundle: SecretsBundle;
  /** What did not answer while the evidence was gathered. */
  readonly silences: Silences;
}

/** The time for all plans of one diagnosis. A run's diagnosis has one minute in all. */
const PLANS_MS = { alone: 90_000, duringRun: 20_000 } as const;

/** Plans as `ichor plan` does, with the file's real secrets: samples would show changes that no run makes. */
export async function planCures(
  host: Host,
  { cluster, environment, at, bundle, silences, isDuringRun = false }: Examined,
  evidence: Evidence,
): Promise<Evidence> {
  if (cluster.running !== undefined) return evidence;

  using deadline = withDeadline(environment.clock, isDuringRun ? PLANS_MS.duringRun : PLANS_MS.alone, host.signal);
  const quiet = { ...host, signal: deadline.signal, say() {} };
  const session = { cluster, environment, at, bundle, silences, command: 'ichor plan', isJournaled: false };
  const plan: PlanApply = ({ prunes, nodes, confirm }) =>
    withLifecycle(quiet, { ...session, configs: 'checked', prunes, confirmed: confirm }, (lifecycle) =>
      lifecycle.plan(nodes === undefined ? {} : { nodes: new Set(nodes) }, deadline.signal),
    );

  return await withPlannedCures(evidence, plan, host.signal);
}

async function withChainItems(
  host: Host,
  cluster: Cluster,
  evidence: Evidence,
  server: ObjectServer | undefined,
): Promise<Evidence> {
  const sources = {
    ...addonSources(host, cluster),
    gitHistory: gitHistories(host),
    server: evidence.kubernetes && server,
  };
  try {
    const missingChainItems = await findMissingChainItems(cluster, sources, host.signal);
    return missingChainItems.length === 0 ? evidence : { ...evidence, missingChainItems };
  } catch (reason) {
    host.signal.throwIfAborted();
    return { ...evidence, unread: [...evidence.unread, `the bootstrap chain: ${messageOf(reason)}`] };
  }
}
