/** Says which Kubernetes reads of an observation have failed, for the fields that are simply absent when there is nothing to report. */
import { messageOf } from '../../base/errors.ts';
import { rethrowIfNewerFormat } from '../../base/format-version.ts';
import type { Fact, Observation } from './observation.ts';

export type FailedReads = Readonly<
  Partial<
    Record<
      'leftovers' | 'versionOwners' | 'manifestsDue' | 'kubeProxy' | 'stoppedWork' | 'volumeJobs' | 'appliedRecord',
      string
    >
  >
>;

export function withFailedRead(seen: Observation, name: keyof FailedReads, reason: unknown): Observation {
  return { ...seen, failedReads: { ...seen.failedReads, [name]: messageOf(reason) } };
}

/** Collects the failed reads of a pass that goes on without their answers. */
export class TolerantReads {
  readonly #signal: AbortSignal;
  readonly #failures: [keyof FailedReads, unknown][] = [];

  constructor(signal: AbortSignal) {
    this.#signal = signal;
  }

  /** Undefined if the read fails. Rejects if the command was stopped, or if a newer Ichor has written the record. */
  async read<T>(name: keyof FailedReads, reading: Promise<T>): Promise<T | undefined> {
    try {
      return await reading;
    } catch (reason) {
      this.#signal.throwIfAborted();
      rethrowIfNewerFormat(reason);
      this.#failures.push([name, reason]);

      return undefined;
    }
  }

  addTo(seen: Observation): Observation {
    const failures = this.#failures.map(([name, reason]) => [name, messageOf(reason)]);

    return failures.length === 0
      ? seen
      : { ...seen, failedReads: { ...seen.failedReads, ...Object.fromEntries(failures) } };
  }
}

export function whyFactUnread(fact: Fact<unknown> | undefined): string | undefined {
  return fact?.kind === 'unread' ? fact.why : undefined;
}

/** Why a plan of this observation may lack steps or findings about the cluster. Undefined if Kubernetes has answered every request. */
export function whyIncomplete(observation: Observation): string | undefined {
  const { kubernetes, platform, flannel, manifests, missingObjects, removedObjects, gpuSoftware } = observation;
  const facts = [kubernetes, platform, flannel, manifests, missingObjects, removedObjects, gpuSoftware];

  return [...facts.map(whyFactUnread), ...Object.values(observation.failedReads ?? {})].find(Boolean);
}
