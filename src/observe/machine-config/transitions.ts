/** Finds the differences that change a value which can outlive the edit, and asks the node what it holds of them. */
import { IchorError } from '../../base/errors.ts';
import { createMemo, once } from '../../base/once.ts';
import type { CallOptions, ResourceCalls } from '../../talos-api/port.ts';
import { kernelParamKind, loadedKernelModuleKind } from '../../talos-api/resources/kernel.ts';
import { readAll } from '../../talos-api/resources/kind.ts';
import { isSameSubject, type Transition } from '../../talos/aftereffects/aftereffect.ts';
import {
  MEMORIES,
  readDocuments,
  transitionsOf,
  type ReadConfig,
  shownMemoryValue,
} from '../../talos/aftereffects/memories.ts';
import { configValues } from '../../talos/config-values.ts';
import { withSettings, type ConfigDifference, type SettingDifference } from './diff.ts';
import type { Digest } from './digest.ts';
import { memoryOf } from '../../talos/settings/table.ts';
import { endsWithKey } from '../../talos/settings/setting.ts';

export interface PendingTransition extends Transition {
  /** The places of the config differences that cause this transition. */
  readonly places: readonly string[];
}

interface ConfigPair {
  readonly running: string;
  readonly wanted: string;
  readonly ephemeral: readonly string[];
  readonly talos: string;
  readonly digest: Digest;
}

/** A run polls a node often, and its config seldom changes. */
const known = createMemo<readonly PendingTransition[]>(256);

/** Calls the node only if a kernel value goes, or a module changes. A failed call leaves the answer unknown, which promises less. */
export async function readTransitions(
  session: Pick<ResourceCalls, 'listResources'>,
  differences: readonly SettingDifference[],
  pair: ConfigPair,
  options: CallOptions,
): Promise<readonly PendingTransition[]> {
  const values = once(() => readAll(session, kernelParamKind, options).catch(() => undefined));
  const modules = once(() => readAll(session, loadedKernelModuleKind, options).catch(() => undefined));
  const relevant = differences.filter((difference) => memoryOf(difference) !== undefined);
  if (relevant.length === 0) return [];

  const id = pair.digest(JSON.stringify([pair.running, pair.wanted, relevant.map(({ place }) => place)]));
  return Promise.all(
    known(id, () => pendingTransitions(relevant, pair)).map(async (one): Promise<PendingTransition> => {
      if (one.memory === 'kernel' && one.to === undefined) {
        const original = (await values())?.find(({ id }) => id === one.key)?.original;
        return { ...one, original: shownMemoryValue('kernel', one.key, original) ?? one.original };
      }

      if (one.memory !== 'module' || (one.from === undefined && one.to === '')) return one;

      return (await modules())?.some(({ name }) => name === one.key) === false ? { ...one, isUnloaded: true } : one;
    }),
  );
}

function pendingTransitions(differences: readonly SettingDifference[], pair: ConfigPair): readonly PendingTransition[] {
  const before = once(() => parse(pair.running));
  const after = once(() => parse(pair.wanted));

  return MEMORIES.flatMap((memory) => {
    const own = differences.filter((difference) => memoryOf(difference) === memory);
    if (own.length === 0) return [];

    // Ichor sends only some differences, since it keeps what was set on the node.
    const causes = (difference: SettingDifference, transition: Transition): boolean => {
      const alone = withOnly(difference, pair);
      if (alone === undefined) return true;
      return transitionsOf(memory, [before(), parse(alone)], pair.digest).some((one) => isSameSubject(one, transition));
    };

    return transitionsOf(memory, [before(), after()], pair.digest).map((transition): PendingTransition => {
      const name = transition.key.replace(/^(proc\.)?sys\./, '');
      const named = memory === 'kernel' ? own.filter((difference) => endsWithKey(difference, name)) : [];
      const sure = named.length > 0 || own.length === 1 ? named : own.filter((one) => causes(one, transition));
      return { ...transition, places: (sure.length > 0 ? sure : own).map(({ place }) => pair.digest(place)) };
    });
  });
}

/** Undefined for a setting that the running Talos does not know yet. */
function withOnly({ place }: SettingDifference, pair: ConfigPair): string | undefined {
  try {
    return withSettings(pair.running, pair.wanted, { ...pair, takes: (one) => one.place === place });
  } catch (reason) {
    if (reason instanceof IchorError) return undefined;
    throw reason;
  }
}

function parse(config: string): ReadConfig {
  return readDocuments(configValues(config) ?? []);
}

/**
 * Corrects two effects that depend on the node. A module that was never loaded goes without a reboot. A file of `machine.files` is a mount, which
 * Talos cannot replace (files/etcfile.go), so its EtcFileConfig waits for the same reboot.
 */
export function withMemoryEffects(
  differences: readonly ConfigDifference[],
  transitions: readonly PendingTransition[],
): readonly ConfigDifference[] {
  if (!transitions.some(({ isUnloaded, isMounted }) => isUnloaded ?? isMounted)) return differences;
  return differences.map((difference) => {
    const own = transitions.filter(({ places }) => places.includes(difference.place ?? ''));
    if (own.some(({ isMounted }) => isMounted)) return { ...difference, effect: { kind: 'reboot' } };
    const isUnused = own.length > 0 && own.every(({ isUnloaded }) => isUnloaded);
    return isUnused ? { ...difference, effect: { kind: 'live' } } : difference;
  });
}
