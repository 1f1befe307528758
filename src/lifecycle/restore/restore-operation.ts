/**
 * Restores a backup. Before any wipe, the file is verified and checked for compatibility, and the current data is saved. Rerunning an
 * interrupted restore starts it from the beginning.
 */
import {
  requireIntactDatabase,
  type DatabaseFile,
  type StoredDatabase,
  type WholeDatabase,
} from '../../backup/database-file.ts';
import { oldText, timeText } from '../../backup/names.ts';
import { ERROR_CODES, IchorError } from '../../base/errors.ts';
import { shellWord } from '../../base/shell-word.ts';
import { knownIpsIn } from '../../observe/facts/known-ips.ts';
import { hasEtcd } from '../../observe/facts/node-state.ts';
import { nodeIn, valueOf } from '../../observe/facts/observation.ts';
import { byRule } from '../../reference/rules/rules.ts';
import { controlPlaneAtEndpoint } from '../../spec/etcd-starter.ts';
import type { Finding } from '../../spec/finding.ts';
import { readActiveMachineConfig } from '../../talos-api/resources/machine-config.ts';
import type { Plan } from '../core/plan/plan.ts';
import type { Ending, Operation, Run, RunDeps } from '../core/runner/operation.ts';
import { openNode } from '../core/step/change-node.ts';
import { draftOf, type PlanInput } from '../core/step/draft.ts';
import { checkBackupFits, type ControlPlaneSetup } from './backup-fit.ts';
import { readMemberChoice, type MemberChoice } from './wiped-member.ts';
import { planRestore, wipedMemberOf, type RestoreSource } from './plan-restore.ts';
import { readRecoverySource, recoveryNote } from './recovery-source.ts';
import { volumesAfterInstall } from '../volumes/index.ts';
import { isOtherKubernetesCa, unknownCertificates } from './old-cas.ts';
import { NOTHING_CHANGED } from '../../base/no-change.ts';
import { applyConfig, resetEtcd } from '../bring-up/index.ts';
import { clearEtcdNote } from '../core/runner/etcd-note.ts';
import type { Step } from '../core/step/step.ts';
import { removeMarks } from '../teardown/index.ts';

export interface RestoreFacts {
  /** The result of verifying the etcd database that will be restored. */
  readonly look: WholeDatabase;
  /** The data is still on the surviving control planes, and this run saves it. */
  readonly isUnsaved?: boolean;
  readonly planes: readonly ControlPlaneSetup[];
  readonly choice?: MemberChoice;
}

export function restore({ snapshot }: { readonly snapshot: StoredDatabase }): Operation<RestoreFacts> {
  const { path } = snapshot;
  return {
    command: 'ichor restore',
    goal: `restore ${path}`,
    // Load the configs only if a new machine needs one. Otherwise a problem with a feature's secret or a patch could needlessly fail the restore.
    sends: 'configs-if-planned',
    withoutLease: 'runs',
    stoppedHint: 'Run the same command again to restart the restore.',
    read: async (deps, input, signal) => ({
      look: await requireIntactDatabase(snapshot),
      planes: await readControlPlanes(deps, input, signal),
      choice: await readMemberChoice(deps.tools, input, signal),
    }),
    plan: (input, facts) => planWith(input, facts, { path, isRecovery: false }),
    note: (input, { look, choice }) =>
      [wipedMemberOf(draftOf(input), choice)?.note ?? [], lossText(input, look)].flat().join(' '),
    snapshot,
    end,
  };
}

/** A restore for a cluster without quorum. If the file does not exist, the newest database of the survivors is saved there first. */
export function recover({ snapshot }: { readonly snapshot: DatabaseFile }): Operation<RestoreFacts> {
  const { path } = snapshot;
  return {
    ...restore({ snapshot }),
    command: 'ichor recover',
    goal: 'recover etcd',
    stoppedHint: `Run the same command again. If etcd runs by then, \`ichor restore ${shellWord(path)}\` starts over and makes the remaining repairs.`,
    read: async (deps, input, signal) => ({
      ...(await readRecoverySource(snapshot, input, { reach: deps.tools.reach, signal })),
      planes: await readControlPlanes(deps, input, signal),
    }),
    plan: (input, facts) => planWith(input, facts, { path, isRecovery: true }),
    note: ({ observation }, facts) => recoveryNote(path, facts, observation),
    async end(run) {
      await endRestore(run);

      const { input, plan } = run;
      const rest = lostEndpointHint(input, plan);

      return {
        exit: 0,
        message: `etcd runs again, with the data of ${path}`,
        hint: `Keep the snapshot file until the cluster is complete${rest === undefined ? ': `ichor apply` brings back what is still missing.' : `. ${rest}`}${rebootsText(input, plan)}`,
        next: 'ichor apply',
      };
    },
  };
}

/** The way to a whole cluster, if the plan has left out the control plane that is the endpoint. */
function lostEndpointHint({ cluster, observation }: PlanInput, { findings }: Plan): string | undefined {
  const name = controlPlaneAtEndpoint(cluster, knownIpsIn(observation))?.name;
  const finding = findings.find(
    ({ rule, node }) => rule === 'restore-leaves-out' && node !== undefined && node === name,
  );

  return finding && `The endpoint, ${name}, is missing. ${finding.hint}`;
}

/** A sentence to append, which names the running workers that the plan has not rebooted. */
function rebootsText({ cluster, observation }: PlanInput, { steps }: Plan): string {
  const isTouched = (name: string): boolean => steps.some(({ node }) => node === name);
  const reboots = cluster.nodes
    .filter(({ name }) => nodeIn(observation, name)?.reached.kind === 'secure' && !isTouched(name))
    .map(({ name }) => `\`ichor reboot ${shellWord(name)}\``);

  return reboots.length === 0 ? '' : ` Then clear the stale caches of the workers: ${reboots.join(', ')}.`;
}

function planWith(
  input: PlanInput,
  { look, planes, choice, isUnsaved = false }: RestoreFacts,
  { path, isRecovery }: Pick<RestoreSource, 'path' | 'isRecovery'>,
): Plan {
  const { contents } = look;
  const { kubernetesCa, extensionCas = [] } = contents;
  const configs = planes.map(({ config }) => config).filter((config) => config !== '');
  const isCurrent = (id: string): boolean => configs.some((config) => config.includes(`${id}.`));
  const backup = { path: isUnsaved ? 'the surviving database' : path, contents };

  const plan = planRestore(input, {
    path,
    isRecovery,
    choice,
    configOf: (name) => planes.find(({ node }) => node === name)?.config ?? '',
    revision: isUnsaved ? undefined : look.revision,
    from: isUnsaved ? 'of the surviving control planes' : sourceText(look),
    controlPlanes: contents.controlPlanes ?? [],
    hasAlarm: contents.alarms.includes('NOSPACE'),
    oldTokens: contents.bootstrapTokens.some(isCurrent) ? [] : contents.bootstrapTokens,
    hasOldRootCa: kubernetesCa !== undefined && configs.every((config) => isOtherKubernetesCa(kubernetesCa, config)),
    oldExtensionCas: unknownCertificates(extensionCas, configs),
    check: (names) => [
      ...checkBackupFits(
        backup,
        planes.filter(({ node }) => names.includes(node)),
      ),
      ...nodeFindings(input, look),
    ],
  });

  return {
    ...plan,
    steps: plan.steps.map((step) => (leavesMark(step) ? { ...step, args: { ...step.args, restores: path } } : step)),
  };
}

/** The steps after which a node has a config and no etcd. Without a mark, another computer would take it for a new one. */
function leavesMark({ kind }: Step): boolean {
  return kind === resetEtcd.kind || kind === applyConfig.kind;
}

/** The data is back, so a mark that cannot be removed fails nothing: `status` shows it, and `apply` removes it. */
async function endRestore({ parts: { tools, notes }, input, progress }: Run<RestoreFacts>): Promise<void> {
  const earlier = input.observation.nodes.flatMap(({ node, facts }) =>
    valueOf(facts.config)?.restoredFrom ? node : [],
  );
  const own = progress.outcomes.flatMap(({ kind, step }) =>
    kind === 'done' && leavesMark(step) ? (step.node ?? []) : [],
  );

  await removeMarks(tools, [...new Set([...earlier, ...own])]).catch(() => undefined);
  await clearEtcdNote(notes);
}

/** How long to wait for pods. A restored Node has the backup's Ready status before its kubelet has started any. */
const PODS_TIMEOUT_MS = 2 * 60_000;

/** Builds the restore's result. Steps that need a new plan are left to `ichor apply`, since another round would restart the restore. */
async function end(run: Run<RestoreFacts>): Promise<Ending> {
  await endRestore(run);

  const { parts: deps, input, plan, facts, progress, signal } = run;
  const message = `${deps.cluster.name} is running with the data ${sourceText(facts.look)}`;
  const open = progress.outcomes.flatMap(({ kind, step }) => (kind === 'replanned' ? (step.node ?? []) : []));
  if (open.length > 0)
    return {
      exit: ERROR_CODES['changes-pending'].exit,
      message: `${message}, but without ${[...new Set(open)].join(', ')}`,
      hint: 'Run `ichor apply` to bring back the remaining nodes.',
    };

  const absent = deps.cluster.nodes
    .map(({ name }) => name)
    .filter((name) => !plan.steps.some(({ node }) => node === name));

  // The file may have gained nodes or add-ons since the backup, so a failing check is shown and does not fail the restore.
  progress.conditions = await deps.verify(PODS_TIMEOUT_MS, signal, absent);

  const rest = lostEndpointHint(input, plan);
  if (rest !== undefined)
    return {
      exit: 0,
      message: `${message}, without ${absent.join(', ')}`,
      hint: `Keep the backup until your workloads are running. ${rest}${rebootsText(input, plan)}`,
    };

  const hint =
    'Keep the backup until your workloads are running. Run `ichor apply` to reapply anything added to the cluster file since the backup.';
  if (absent.length === 0) return { exit: 0, message, hint, next: 'ichor apply' };

  return {
    exit: 0,
    message: `${message}, without ${absent.join(', ')}`,
    hint: `${hint} Pods on the missing nodes are rescheduled after five minutes, or immediately after \`ichor remove NODE\`.`,
    next: 'ichor apply',
  };
}

/** Reads the config and Talos version that each control plane keeps through the restore. A blank machine uses the file's. */
async function readControlPlanes(
  { tools: { reach } }: RunDeps,
  { cluster, observation, rendered }: PlanInput,
  signal: AbortSignal,
): Promise<readonly ControlPlaneSetup[]> {
  const withEtcd = observation.nodes.filter(hasEtcd).map(({ node }) => node);
  const planes = cluster.nodes.filter(({ name, role }) => role === 'controlplane' || withEtcd.includes(name));
  const setups = planes.map(async ({ name, talos }) => {
    const isRunning = observation.nodes.some(({ node, reached }) => node === name && reached.kind === 'secure');
    if (!isRunning) return { node: name, talos, config: rendered.get(name)?.config ?? '' };

    const node = await openNode(name, { reach, signal });
    const config = node && (await readActiveMachineConfig(node.session, node.options))?.text;
    if (node === undefined || config === undefined)
      throw new IchorError('unreachable', `the config of ${name} cannot be read`, {
        hint: `${NOTHING_CHANGED} Run this again.`,
      });

    return { node: name, talos: (await node.session.version(node.options)).tag, config };
  });

  return Promise.all(setups);
}

function sourceText({ takenAt, modifiedAt }: WholeDatabase): string {
  return takenAt === undefined ? `from ${timeText(modifiedAt)} or earlier` : `from ${timeText(takenAt)}`;
}

function lossText({ now, cluster, observation, rendered }: PlanInput, database: WholeDatabase): string {
  const age = database.takenAt === undefined ? 'exact age unknown' : oldText(now - database.takenAt);
  return [
    `The data is ${sourceText(database)} (${age}, revision ${database.revision}).`,
    'Later changes to Kubernetes objects will be lost. Deleted objects will reappear, and Jobs may run again.',
    'The backup does not include volume data, so it cannot recover deleted files. If you use GitOps, your repository will be synced again.',
    ...cluster.nodes.flatMap((node) => {
      const seen = nodeIn(observation, node.name);
      return (seen && volumesAfterInstall(node, seen, rendered.get(node.name)?.config ?? '')) ?? [];
    }),
  ].join(' ');
}

function nodeFindings({ cluster }: PlanInput, { contents, archive }: WholeDatabase): readonly Finding[] {
  const names = cluster.nodes.map(({ name }) => name);
  const former = contents.nodes.filter((name) => !names.includes(name));
  const newer = names.filter((name) => !contents.nodes.includes(name));
  const named = archive?.manifest.cluster ?? cluster.name;

  return [
    named !== cluster.name &&
      `the backup is of a cluster named ${named}, which has the same secrets as ${cluster.name}`,
    former.length > 0 &&
      `the backup has Nodes that are not in the cluster file: ${former.join(', ')}. \`ichor remove NODE\` deletes them afterwards`,
    newer.length > 0 &&
      `the backup has no Node ${newer.join(', ')}, so labels and taints that were set by hand are lost`,
  ].flatMap((message) => (message === false ? [] : { ...byRule('backup-differs'), message }));
}
