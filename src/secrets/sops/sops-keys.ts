/** Remembers what `sops` has answered, so that a command asks for a PIN once for each file. */
import { onceFor } from '../../base/once.ts';
import { keyNames } from './key-names.ts';
import { asKeyRule, type SopsRecipients } from './key-rule.ts';
import type { SopsKeys } from './metadata.ts';
import { newKeyFromSops, unwrapWithSops, type DataKey, type RunSops } from './program.ts';

/** Each method rejects with the reason alone, which names no file. */
export interface SopsProgram {
  unwrap(keys: SopsKeys): Promise<Uint8Array>;
  /** Calls with the same `purpose` and recipients share one key. */
  newKey(recipients: SopsRecipients, purpose?: string): Promise<DataKey>;
}

export interface SopsMemory {
  readonly unwrapped: Map<string, Uint8Array>;
  readonly made: Map<string, Promise<DataKey>>;
  /** By the names of the keys. A wrong PIN must not be tried on the next file, since three lock a card. */
  readonly refused: Map<string, { readonly reason: unknown; readonly until: number }>;
  /** Calls run one at a time, since they share the terminal. */
  last: Promise<unknown>;
}

/** A long-running process asks again after that, since a key service may be back. */
const REFUSAL_MS = 60_000;

export function createSopsMemory(): SopsMemory {
  return { unwrapped: new Map(), made: new Map(), refused: new Map(), last: Promise.resolve() };
}

export function createSopsProgram(run: RunSops, memory: SopsMemory, now: () => number): SopsProgram {
  const inTurn = <Result>(work: () => Promise<Result>): Promise<Result> => {
    const result = memory.last.then(work);
    memory.last = result.catch(() => undefined);
    return result;
  };
  return {
    unwrap: (keys) =>
      inTurn(async () => {
        const id = wrappedKeysIn(keys.fields);
        const names = keyNames(keys.fields).toSorted().join();
        const known = memory.unwrapped.get(id);
        const refusal = memory.refused.get(names);
        if (known !== undefined) return known;
        if (refusal !== undefined && now() < refusal.until) throw refusal.reason;

        const dataKey = await unwrapWithSops(run, keys).catch((reason: unknown) => {
          memory.refused.set(names, { reason, until: now() + REFUSAL_MS });
          throw reason;
        });
        memory.unwrapped.set(id, dataKey);

        return dataKey;
      }),
    newKey(recipients, purpose) {
      const make = (): Promise<DataKey> => inTurn(() => newKeyFromSops(run, recipients));
      const names = keyNames(asKeyRule(recipients)).toSorted();
      return purpose === undefined ? make() : onceFor(memory.made, JSON.stringify([purpose, names]), make);
    },
  };
}

/** The same for every layout of a block. */
function wrappedKeysIn(fields: object): string {
  return [...JSON.stringify(fields).matchAll(/"enc":("(?:[^"\\]|\\.)*")/g)]
    .map(([, enc]) => enc)
    .toSorted()
    .join();
}
