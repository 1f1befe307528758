/** The part that `ichor rebuild` and `ichor destroy` share: all that must be saved or proven first, and then the wipes. */
import { IchorError, messageOf } from '../../base/errors.ts';
import { listPersistentVolumes } from '../../kubernetes/persistent-volumes.ts';
import type { Finding } from '../../spec/finding.ts';
import { markOf, removeMarks } from '../actions/end-rebuild.ts';
import { saveNewestDatabase, saveSnapshot } from '../actions/save-database.ts';
import { outlivingFindings } from '../plan/outliving.ts';
import { confirmText, ERASE_KEPT, SKIP_GATES, skippedGates } from '../consent/consent.ts';
import { runSteps, type StepOutcome } from '../engine/engine.ts';
import { hasEtcd, isVoter } from '../facts/node-state.ts';
import { identify } from '../inventory/inventory.ts';
import type { Run, RunParts } from '../runner/operation.ts';
import { awaitMachine } from '../steps/await-machine.ts';
import type { PlanInput } from '../steps/draft.ts';
import { traitsOf } from '../steps/step-kind.ts';
import type { Step } from '../steps/step.ts';

export const KEPT_SECRETS = 'kept Secrets';

export async function readOutliving(
  parts: RunParts,
  input: PlanInput,
  signal: AbortSignal,
): Promise<readonly Finding[]> {
  const session = input.observation.kubernetes.kind === 'read' ? parts.tools.kubernetes?.() : undefined;
  // Where this fails, the plan warns that it cannot tell which claims lose their data.
  const volumes = session && (await listPersistentVolumes(session.objects, { signal }).catch(() => undefined));
  signal.throwIfAborted();
  return outlivingFindings(input.cluster, volumes);
}

export function isWaiting(steps: readonly Step[]): boolean {
  return awaitMachine.among(steps).length > 0;
}

/** While a machine is waited for, nothing else happens: the next plan has all wipes. */
export async function wipeMachines(run: Run): Promise<readonly StepOutcome[]> {
  const { parts, engine, steps, input, signal } = run;
  if (isWaiting(steps)) return runSteps(engine, waitingPart(steps), signal);
  if (!steps.some((step) => traitsOf(step).givesUpQuorum)) {
    if (steps.some((step) => traitsOf(step).destroys)) await saveEtcd(run);
    return runSteps(engine, steps, signal);
  }
  await askGates(run);
  await saveEtcd(run);
  await saveSecrets(run);
  // With them, the next rebuild would take a half-wiped cluster for a new one.
  const marked = input.observation.nodes.filter((seen) => markOf(seen) !== undefined).map(({ node }) => node);
  await removeMarks(parts.tools, marked);
  return runSteps(engine, steps, signal);
}

/** The waits, and the steps that switch their machines on. */
function waitingPart(steps: readonly Step[]): readonly Step[] {
  const ids = awaitMachine.among(steps).flatMap(({ id, waitsFor }) => [id, ...waitsFor]);
  return steps.filter(({ id }) => ids.includes(id));
}

/** An earlier run has wiped a machine: the cluster still lists it, or it is a control plane. */
function hasBegun({ cluster, observation }: PlanInput): boolean {
  return identify(cluster, observation).bindings.some(
    ({ spec, seen, registered, vm }) =>
      (seen.reached.kind === 'maintenance' || vm.kind === 'absent') &&
      (observation.kubernetes.kind === 'read' ? registered !== undefined : spec.role === 'controlplane'),
  );
}

/** Once: a cluster that has lost machines would not pass them again. */
async function askGates({ parts: { tools }, input, steps, signal }: Run): Promise<void> {
  if (tools.confirmed.has(SKIP_GATES) || hasBegun(input)) return;
  const node = steps.find((step) => step.node !== undefined)?.node ?? '';
  const why = await tools.gates?.({ node, when: 'before', skips: skippedGates(tools.confirmed) }, signal);
  if (why === undefined) return;
  throw new IchorError('refused', `a gate of the file does not pass: ${why}`, {
    hint: `Nothing was wiped. To go on without the gates, add ${confirmText([SKIP_GATES])}.`,
  });
}

/** A working etcd must be saved. Of one without a majority, what can be read is saved. */
async function saveEtcd({ parts: { tools, snapshots, emit }, input, request, signal }: Run): Promise<void> {
  const named = (is: typeof isVoter): readonly string[] => input.observation.nodes.filter(is).map(({ node }) => node);
  const [voters, holders] = [named(isVoter), named(hasEtcd)];
  if (snapshots === undefined || holders.length === 0) return;
  const save = (chunks: AsyncIterable<Uint8Array>): Promise<string> => snapshots.save(chunks, { isBeforeWipe: true });
  const saving = { reach: tools.reach, save, signal };
  const waiver = `skip:backup/${voters[0]}` as const;
  const unsaved = (node: string, why: string): void =>
    request.onNote?.(`The etcd database of ${node} was not saved: ${why}`);
  const path =
    voters.length > 0 && !voters.some((node) => tools.confirmed.has(`skip:backup/${node}`))
      ? await saveSnapshot({ ...saving, nodes: voters }, `Run this again, or add ${confirmText([waiver])}.`)
      : (await saveNewestDatabase({ ...saving, nodes: holders }, unsaved))?.path;
  if (path === undefined) return;
  emit({ kind: 'step-progress', message: `the etcd backup is verified and saved as ${path}` });
  tools.noteSaved?.({ what: 'etcd backup', path });
}

/** A run that has wiped a control plane has saved them before. */
async function saveSecrets({ parts: { tools, cluster }, input, request, signal }: Run): Promise<void> {
  const { keep, addonFiles = {} } = cluster;
  if (keep === undefined || tools.saveKept === undefined) return;
  try {
    const path = await tools.saveKept(signal);
    if (path !== undefined) tools.noteSaved?.({ what: KEPT_SECRETS, path });
  } catch (reason) {
    signal.throwIfAborted();
    const isSaved =
      addonFiles[keep.file] !== undefined && input.observation.kubernetes.kind === 'unread' && hasBegun(input);
    const message = `the Secrets of \`keep\` could not be saved (${messageOf(reason)})`;
    if (!isSaved && !tools.confirmed.has(ERASE_KEPT))
      throw new IchorError('refused', message, {
        hint: `Nothing was wiped. If they are saved elsewhere or may be lost, add ${confirmText([ERASE_KEPT])}.`,
      });
    request.onNote?.(`${keep.file} stays as it is: ${message}.`);
  }
}
