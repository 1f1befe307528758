/** Builds a cluster's web views: fleet summary, overview and diagnosis. */
import { causesOfPoll } from '../../app/watch/poll-results.ts';
import { addonRows } from '../../app/views/addons.ts';
import { dailyScheduleText, scheduleText } from '../../app/views/backups.ts';
import { announcedGrowth } from '../../app/views/volumes.ts';
import { conditionText, listedCauses, sortConditions } from '../../app/views/conditions.ts';
import { healthOf, nodeRows, type Health, type HealthViewInput, vipOf } from '../../app/views/health.ts';
import { quorumLine } from '../../health/lost-quorum.ts';
import { shortCommit } from '../../base/git-history.ts';
import { troubleText, type ClusterState, type PollResult, type Trouble } from '../../app/watch/state.ts';
import { newestGoodBackup } from '../../backup/names.ts';
import { nodeNames } from '../../base/node-names.ts';
import { counted } from '../../base/plural.ts';
import { syncRows, unsyncedIn } from '../../app/views/gitops.ts';
import { majorityOf } from '../../base/majority.ts';
import type { Condition } from '../../health/condition.ts';
import { diagnosedChecks } from '../../health/check-subjects.ts';
import type { Cause, Fault } from '../../health/diagnose.ts';
import { wantedRecipes } from '../../lifecycle/add-ons/index.ts';
import { etcdAlarms } from '../../observe/facts/node-state.ts';
import { valueOf, type NodeObservation, nodeIn } from '../../observe/facts/observation.ts';
import { wantedIp, type NodeSpec } from '../../spec/model.ts';
import type {
  Badge,
  ClusterSummary,
  ClusterView,
  DoctorView,
  NodeSummary,
  Note,
  RunSummary,
  UpdateView,
} from './model.ts';
import { INVALID_FILE, planBadge } from './plan-view.ts';
import { plannedWorkOf } from './planned.ts';
import { memoizeByObject } from '../../base/once.ts';
import { isNewer } from '../../health/newer-versions.ts';
import { worstOpenItem } from '../../health/open-item.ts';
import { notPermittedIn } from '../../health/overall.ts';
import { ONLY_FOR_ADMIN } from '../../health/without-file/admin-rules.ts';

function healthViewInput({ spec, observation, conditions, causes, results, run }: PollResult): HealthViewInput {
  return { cluster: spec, observation, conditions, causes, results, run };
}

/** While a run or a reboot explains every fault, the headline reports that work. */
function headlineOf(result: PollResult): Badge & Pick<Health, 'count'> {
  const health = healthOf(healthViewInput(result));
  const work = plannedWorkOf(result);
  if (work?.explainsCluster !== true || health.tone === 'good' || result.run?.isBringUp === true) return health;

  const causes = result.causes.filter((cause) => !work.explainsCause(cause));
  const hasFailedCheck = result.conditions.some((one) => one.state === 'failed' && !work.explainsCheck(one));

  return hasFailedCheck || worstOpenItem({ causes }) !== undefined ? health : { ...work.badge, count: health.count };
}

/** Replaces the badge of a part of the cluster that is down only because of planned work. */
function unlessPlanned(result: PollResult, badge: Badge): Badge {
  if (badge.tone !== 'bad' || plannedWorkOf(result)?.explainsCluster !== true) return badge;
  return { word: result.run?.isBringUp === true ? 'starting' : 'waiting', tone: 'busy' };
}

const observedNodes = memoizeByObject((result: PollResult): readonly NodeSummary[] => {
  const specs = new Map(result.spec.nodes.map((one) => [one.name, one]));
  const seen = new Map(result.observation.nodes.map((one) => [one.node, one]));

  return nodeRows(healthViewInput(result), result.observation.nodes).map(
    ({ node, role, state, tone, marks, talos, kubernetes, etcd }) => ({
      cluster: result.spec.name,
      name: node,
      role,
      ...((tone === 'bad' || state === 'unreachable' ? plannedWorkOf(result)?.stateOf(node) : undefined) ?? {
        word: state,
        tone,
      }),
      marks,
      talos,
      kubernetes,
      etcd,
      ...addressAndMacs(specs.get(node), seen.get(node)),
    }),
  );
});

/** The machine's address and MACs, even while it is off. */
function addressAndMacs(spec: NodeSpec | undefined, seen?: NodeObservation): Pick<NodeSummary, 'address' | 'macs'> {
  const { reached, facts } = seen ?? {};
  const last = reached?.kind === 'unreachable' ? reached.tried[0] : reached?.address;
  const registered = facts && valueOf(facts.kubernetesNode)?.internalIps[0];
  return { address: last ?? (spec && wantedIp(spec)) ?? registered ?? '-', macs: spec?.identity.macs ?? [] };
}

/** Lists the observed nodes, or the file's nodes if there is no observation. */
export function nodesOf({ name: cluster, spec, poll: result }: ClusterState): readonly NodeSummary[] {
  if (result !== undefined) return observedNodes(result);

  const unknown = {
    word: 'not observed',
    tone: 'idle',
    marks: [],
    talos: '-',
    kubernetes: '-',
    etcd: '-',
  } as const;

  return (spec?.nodes ?? []).map((node) => ({
    cluster,
    name: node.name,
    ...addressAndMacs(node),
    role: node.role === 'worker' ? node.role : 'control plane',
    ...unknown,
  }));
}

export function causeNote({ severity, summary, remedy, rule, nodes }: Cause): Note {
  return { tone: severity === 'error' ? 'bad' : 'warning', text: summary, hint: remedy, cause: { rule, nodes } };
}

/** The tiles of the overview already show pending changes, such as a newer Talos. */
function isPlannedChange({ rule }: Cause, { spec, observation, plan }: PollResult): boolean {
  if (rule === 'change-pending') return plan.steps.length > 0;
  if (rule !== 'talos-version-differs' || plan.steps.length === 0) return false;
  return !spec.nodes.some(({ name, talos }) => {
    const facts = nodeIn(observation, name)?.facts;
    return isNewer((facts && valueOf(facts.talos)) ?? talos, talos);
  });
}

const observedNotes = memoizeByObject((result: PollResult): readonly Note[] => {
  const work = plannedWorkOf(result);
  if (work !== undefined && result.run?.isBringUp === true) return [work.note];

  const causes = listedCauses(causesOfPoll(result)).filter(
    (cause) => !isPlannedChange(cause, result) && !work?.explainsCause(cause),
  );
  const checks = sortConditions(result.conditions, result.causes).wrong.filter((one) => !work?.explainsCheck(one));

  return [
    ...(work === undefined ? [] : [work.note]),
    ...causes.map(causeNote),
    ...checks.map((one) => ({ tone: checkBadge(one).tone, text: conditionText(one), hint: one.hint })),
  ];
});

/** The volumes of the cluster, or of one node, that grow at the next boot. */
export function growthNotes({ plan, observation }: PollResult, node?: string): readonly Note[] {
  return announcedGrowth(plan, observation)
    .filter((finding) => node === undefined || finding.node === node)
    .map(({ message, hint }) => ({ tone: 'idle', text: message.replace(/\.?$/, '.'), hint }));
}

export function errorNote(trouble: Trouble, lead = ''): Note {
  return { tone: 'bad', text: `${lead}${troubleText(trouble)}`, hint: trouble.hint };
}

/** Notes that explain why the page may be out of date. */
export function stalenessNotes({ spec, fileError, error }: ClusterState): readonly Note[] {
  return [
    ...(fileError === undefined
      ? []
      : [errorNote(fileError, spec === undefined ? '' : 'The last valid file is shown: ')]),
    ...(error === undefined ? [] : [errorNote(error, 'Ichor could not observe the cluster: ')]),
  ];
}

/** Problems that the background tasks of `ichor watch` report, such as a commit that could not be applied. */
export function reportedNotes({ reports }: ClusterState): readonly Note[] {
  return Object.values(reports)
    .flatMap((problems) => problems ?? [])
    .map(({ severity, summary, fix }) => ({
      tone: severity === 'critical' ? 'bad' : 'warning',
      text: summary,
      hint: fix,
    }));
}

/** The status of `watch --apply`. `reportedNotes` already covers held and failed revisions. */
export function applyNotes({ apply }: ClusterState): readonly Note[] {
  if (apply === undefined || apply.state === 'held' || apply.state === 'failed') return [];
  return [{ tone: APPLY_TONES[apply.state], text: `\`ichor watch --apply\`: ${apply.message}`, hint: apply.fix }];
}

const APPLY_TONES = { applied: 'good', running: 'busy', waiting: 'idle', held: 'warning', failed: 'bad' } as const;

function rolloutOf({ revision, apply }: ClusterState): ClusterSummary['rollout'] {
  // Show the commit that the apply status refers to, which may still be the previous one.
  const commit = revision && shortCommit(apply?.revision ?? revision);
  if (apply !== undefined) return { commit, word: apply.state, tone: APPLY_TONES[apply.state], message: apply.message };
  return commit === undefined
    ? undefined
    : { commit, word: 'watched', tone: 'idle', message: `The cluster is compared with commit ${commit}.` };
}

/** What the credentials of a cluster without a file do not show. */
export function notCheckedNotes({ spec, results }: PollResult): readonly Note[] {
  const gaps = [spec.running?.isReader ? ONLY_FOR_ADMIN : [], notPermittedIn(results)].flat();
  return gaps.map((gap) => ({ tone: 'idle', text: `Not checked: ${gap}.` }));
}

function notesOf(state: ClusterState): readonly Note[] {
  const all = [
    ...stalenessNotes(state),
    ...(state.poll === undefined ? [] : observedNotes(state.poll)),
    ...reportedNotes(state),
  ];
  return all.toSorted((left, right) => Number(right.tone === 'bad') - Number(left.tone === 'bad'));
}

export function clusterSummary(state: ClusterState, run: RunSummary | undefined): ClusterSummary {
  const { name, file, poll: result, isMine } = state;
  const nodes = nodesOf(state);
  const having = (tone: Badge['tone']): number => nodes.filter((node) => node.tone === tone).length;
  const versions = (part: 'talos' | 'kubernetes'): readonly string[] =>
    [...new Set(nodes.map((node) => node[part]))].filter((text) => text !== '-' && text !== 'unread').toSorted();
  const health = result && headlineOf(result);
  const hasFile = state.accessFlags === undefined;
  const schedule = result && hasFile ? scheduleOf(result) : undefined;
  const isPlanned = result && plannedWorkOf(result)?.explainsCluster;
  const lostQuorum = result && !isPlanned && errorBadge(state) === undefined ? quorumLine(result.causes) : undefined;
  const { word, tone } =
    errorBadge(state) ??
    health ??
    (isMine ? { word: 'observing', tone: 'busy' } : { word: 'on another replica', tone: 'idle' });

  return {
    name,
    file,
    hasFile,
    word,
    tone,
    count: health?.count ?? counted(nodes.length, 'node'),
    nodes: {
      good: having('good'),
      warning: having('warning') + having('busy'),
      bad: having('bad'),
      idle: having('idle'),
    },
    talos: versions('talos'),
    kubernetes: versions('kubernetes'),
    plan: result && hasFile ? (state.fileError === undefined ? planBadge(result) : INVALID_FILE) : undefined,
    rollout: rolloutOf(state),
    lostQuorum,
    cause: lostQuorum ?? headlineCause(state),
    backupAt: result && newestGoodBackup(valueOf(result.backups) ?? [], result.observation.at)?.takenAt,
    backupSchedule: schedule && { word: schedule.word, tone: schedule.tone },
    observedAt: result?.observation.at,
    isElsewhere: !isMine,
    run,
  };
}

/** Among warnings, the one that the headline names comes first. */
function headlineCause(state: ClusterState): string | undefined {
  const notes = notesOf(state);
  const open = state.poll && worstOpenItem(state.poll);

  return (notes.find(({ tone, text }) => tone === 'bad' || text === open?.summary) ?? notes[0])?.text ?? open?.summary;
}

/** Overrides the health badge after an error, so that a stale observation does not look current. */
function errorBadge({ spec, error, accessFlags }: ClusterState): Badge | undefined {
  if (spec === undefined && accessFlags === undefined) return INVALID_FILE;
  return error === undefined ? undefined : { word: 'not observed', tone: 'bad' };
}

const CHECKS: Readonly<Record<Condition['state'], Badge>> = {
  succeeded: { word: 'passed', tone: 'good' },
  failed: { word: 'failed', tone: 'bad' },
  waiting: { word: 'waiting', tone: 'warning' },
  // The check has passed only on the nodes that answer.
  running: { word: 'partly checked', tone: 'idle' },
  skipped: { word: 'skipped', tone: 'idle' },
};
const IN_PROGRESS: Badge = { word: 'in progress', tone: 'idle' };
const UNSYNCED = {
  failed: { word: 'failed', tone: 'warning' },
  blocked: { word: 'blocked', tone: 'idle' },
  progressing: IN_PROGRESS,
  suspended: { word: 'suspended', tone: 'idle' },
} as const;

function checkBadge({ state, isNotChecked, isInProgress }: Condition): Badge {
  if (isNotChecked) return { word: 'not checked', tone: 'idle' };
  return isInProgress ? IN_PROGRESS : CHECKS[state];
}

export function clusterView(state: ClusterState, result: PollResult, updates: readonly UpdateView[]): ClusterView {
  const { spec, observation, conditions } = result;
  const nodes = observedNodes(result);
  const vip = vipOf(spec);
  const etcd = etcdView(result);
  const answers = observation.kubernetes.kind === 'read';

  return {
    nodes,
    endpoint: spec.endpoint.url,
    api: unlessPlanned(result, apiBadge(result)),
    vip:
      vip === undefined
        ? undefined
        : { address: vip, holders: nodes.flatMap(({ name, marks }) => (marks.includes('VIP') ? name : [])) },
    etcd: { ...etcd, ...unlessPlanned(result, etcd) },
    talos: spec.talos,
    kubernetes: spec.kubernetes,
    notes: [...notesOf(state), ...growthNotes(result), ...notCheckedNotes(result)],
    updates,
    addons:
      answers && observation.platform?.kind !== 'unread'
        ? addonsOf(result).map(({ product, ...addon }) => ({
            ...addon,
            newer: updates.find(({ name }) => name === product)?.newer,
          }))
        : undefined,
    applications: (result.applications ?? []).map(({ name, url, unready }) => ({ name, url, unready })),
    synced: syncRows(observation),
    unsynced: unsyncedIn(conditions).map(({ object, state, why }) => ({ ...UNSYNCED[state], object, why })),
    checks: conditions
      .filter((one) => one.state !== 'skipped')
      .map((one) => ({
        ...(plannedWorkOf(result)?.explainsCheck(one) ? unlessPlanned(result, checkBadge(one)) : checkBadge(one)),
        title: one.title,
        message: one.message,
      })),
  };
}

function apiBadge({ observation, conditions, causes }: PollResult): Badge {
  if (observation.kubernetes.kind !== 'read') return { word: 'unreachable', tone: 'bad' };

  const endpoint = conditions.find(({ name }) => name === 'endpoint');
  const fails = endpoint?.state === 'failed' || diagnosedChecks(causes, conditions).has('endpoint');

  return fails ? { word: 'endpoint fails', tone: 'bad' } : { word: 'reachable', tone: 'good' };
}

const addonsOf = memoizeByObject(({ spec, observation }: PollResult) => {
  const recipes = wantedRecipes(spec, observation);
  return addonRows(observation).map(({ name, version, owner, state: word, tone, reasons }) => {
    const { title = name, product = name } = recipes.find((recipe) => recipe.name === name) ?? {};
    const more = reasons.length > 1 ? `, and ${counted(reasons.length - 1, 'more object')}` : '';
    return { name: title, product, version, owner, word, tone, why: `${reasons[0] ?? ''}${more}` };
  });
});

export const scheduleOf: (result: PollResult) => ReturnType<typeof scheduleText> = memoizeByObject(
  ({ spec, backups, observation, evidence }: PollResult) =>
    dailyScheduleText(evidence.backupSummary?.daily) ?? scheduleText(spec, valueOf(backups), observation.at),
);

function etcdView({ inventory: { etcd }, observation }: PollResult): ClusterView['etcd'] {
  if (etcd.size === 0)
    return etcd.existenceEvidence === undefined
      ? { word: 'not seen', tone: 'idle', detail: 'no node reports a member' }
      : { word: 'no answer', tone: 'bad', detail: etcd.existenceEvidence };

  const healthy = etcd.voters.filter((voter) => voter.healthy).length;
  const spare = healthy - majorityOf(etcd.size);
  const alarms = etcdAlarms(observation);
  const word = `${healthy} of ${etcd.size} healthy`;
  if (spare < 0) return { word, tone: 'bad', detail: 'no quorum' };
  if (alarms.length > 0) return { word, tone: 'bad', detail: `alarm: ${alarms.join(', ')}` };

  const detail = spare === 0 ? 'cannot lose a member' : `can lose ${counted(spare, 'member')}`;
  return { word, tone: healthy < etcd.size ? 'warning' : 'good', detail };
}

export function doctorView(
  at: number,
  poll: PollResult,
  causes: readonly Cause[],
  unread: readonly string[],
): DoctorView {
  const textOf = ({ nodes, message }: Fault): string =>
    nodes.length === 0 ? message : `${nodeNames(nodes)}: ${message}`;
  return {
    at,
    reported: observedNotes(poll).flatMap(({ cause }) => cause ?? []),
    causes: causes.map((cause) => ({
      tone: cause.severity === 'error' ? 'bad' : 'warning',
      rule: cause.rule,
      nodes: cause.nodes,
      text: textOf(cause),
      why: cause.why,
      evidence: [...cause.evidence, ...(cause.differences ?? [])],
      consequences: cause.consequences.filter(({ rule }) => !rule.startsWith('check-')).map(textOf),
      remedy: cause.remedy,
    })),
    unread,
  };
}
