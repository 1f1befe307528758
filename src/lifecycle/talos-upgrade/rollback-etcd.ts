/**
 * Whether etcd starts after a rollback. etcd refuses data of a newer storage version (etcd server/storage/schema Validate). That version follows
 * the oldest member, and goes back only by `etcd downgrade enable`, so etcd itself is asked.
 */
import { IchorError } from '../../base/errors.ts';
import { shellWord } from '../../base/shell-word.ts';
import { etcdProblems, etcdVersion } from '../../catalog/etcd-arguments.ts';
import { isAtLeastMinor, minorOf } from '../../catalog/version.ts';
import { storageVersionOf } from '../../observe/facts/etcd.ts';
import { hasEtcd } from '../../observe/facts/node-state.ts';
import { nodeIn, valueOf, type NodeObservation, type Observation } from '../../observe/facts/observation.ts';
import { ETCD_ANSWER_MS } from '../../observe/symptoms/etcd.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import type { OpenNode } from '../core/step/change-node.ts';
import { requestConsent, type Draft } from '../core/step/draft.ts';
import type { Judgement } from '../core/step/step-kind.ts';
import { otherImageOf } from './other-image.ts';

export type EtcdArguments = {
  /** The minor of the older etcd that the rollback may start, if the plan has found that safe. */
  olderEtcd?: string;
  /** The storage version that the older etcd cannot read, if the user has accepted that. */
  lostStorage?: string;
};

/** Requires consent unless etcd is certain to start. */
export function planEtcdRollback(
  draft: Draft,
  seen: NodeObservation,
): { readonly args: EtcdArguments; readonly findings: readonly Finding[] } {
  const { node, facts } = seen;
  const other = otherImageOf(seen);
  const runs = valueOf(facts.talos);
  const isPlane = draft.input.cluster.nodes.some(({ name, role }) => name === node && role === 'controlplane');
  if (other === undefined || runs === undefined || !(isPlane || hasEtcd(seen))) return { args: {}, findings: [] };

  const settings = valueOf(facts.configKinds)?.etcd ?? { args: [] };
  const named = other.isKnown ? `Talos ${other.talos}` : `Talos ${minorOf(other.talos)}`;
  const onOther = other.isKnown ? `${node} rolls back to ${named}, where` : `if ${node} ran ${named} before,`;
  const ask = (why: string, hint: string, args: EtcdArguments = {}) => {
    const message = `${onOther} ${why}`;
    requestConsent(draft, {
      action: 'downgrade',
      subject: `${node}/etcd`,
      node,
      loss: message,
      need: 'required',
      hint,
    });

    return { args, findings: [{ ...byRule('etcd-no-way-back'), message, node }] };
  };
  const known = new Set(etcdProblems(settings, runs).map(({ text }) => text));
  const problem = etcdProblems(settings, other.talos).find(({ text, isCertain }) => isCertain && !known.has(text));
  if (problem !== undefined) return ask(`etcd does not start with ${problem.text}`, problem.hint);

  const now = etcdVersion(runs, settings.image);
  const then = etcdVersion(other.talos, settings.image);
  if (now === undefined || then === undefined || isAtLeastMinor(then, minorOf(now))) return { args: {}, findings: [] };

  const older = minorOf(then);
  const storage = storageIn(draft.input.observation, node);
  if (storage === undefined)
    return ask(
      `etcd ${older} may not start: no member reports whether the data has moved to ${minorOf(now)}`,
      `The rollback is safe if some control plane has never run etcd ${minorOf(now)}.`,
    );

  if (isAtLeastMinor(then, storage)) return { args: { olderEtcd: older }, findings: [] };

  return ask(`etcd ${older} does not start: the data has moved to ${storage}`, downgradeHint(node, older), {
    lostStorage: storage,
  });
}

/** Call it right before the rollback, since the data moves on as soon as the last member is upgraded or the last older one removed. */
export async function assertEtcdStarts(
  { name, session, options }: OpenNode,
  { olderEtcd }: EtcdArguments,
  observation: Observation,
): Promise<void> {
  if (olderEtcd === undefined) return;

  const own = await session
    .etcdStatus({ ...options, timeoutMs: ETCD_ANSWER_MS })
    .then(storageVersionOf, () => void options.signal.throwIfAborted());
  const storage = own ?? storageIn(observation, name);
  if (storage === undefined || isAtLeastMinor(olderEtcd, storage)) return;

  throw new IchorError(
    'refused',
    `${name} was not rolled back: etcd's data has moved to ${storage} meanwhile, and etcd ${olderEtcd} does not start on it`,
    { hint: downgradeHint(name, olderEtcd) },
  );
}

/** Ends the step once the node runs the older etcd, which would never become a member. */
export function checkLostEtcd({ lostStorage }: EtcdArguments, { node, facts }: NodeObservation): Judgement | undefined {
  const talos = valueOf(facts.talos);
  const etcd = talos && etcdVersion(talos);
  if (lostStorage === undefined || etcd === undefined || isAtLeastMinor(etcd, lostStorage)) return undefined;

  return {
    kind: 'failed',
    code: 'failed',
    message: `${node} runs Talos ${talos} again, whose etcd ${minorOf(etcd)} does not start on the data of ${lostStorage}`,
    hint: `The data is unchanged. \`ichor rollback ${shellWord(node)}\` boots the newer image again. If that asks for \`downgrade:${node}/config\`, the consent is safe to give.`,
  };
}

/** The member's own storage version, or else the newest of the others, which all follow the cluster's version. */
function storageIn(observation: Observation, node: string): string | undefined {
  const of = (seen: NodeObservation | undefined): string | undefined => {
    const etcd = seen && valueOf(seen.facts.etcd);
    return etcd?.kind === 'none' ? undefined : etcd?.storageVersion;
  };
  const all = observation.nodes.flatMap((seen) => of(seen) ?? []);
  return of(nodeIn(observation, node)) ?? all.find((one) => all.every((other) => isAtLeastMinor(one, other)));
}

function downgradeHint(node: string, older: string): string {
  return `\`ichor talosctl ${shellWord(node)} -- etcd downgrade enable ${older}\` moves the data back, while all members are up. The rollback is then safe.`;
}
