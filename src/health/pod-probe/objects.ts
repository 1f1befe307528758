/** Creates, finds and removes the objects of one probe. */
import pLimit from 'p-limit';
import type { LiveObject, Manifest, ObjectSelection, ObjectServer, ManifestMetadata } from '../../kubernetes/port.ts';
import { RECORD_NAMESPACE as namespace, RECORDS } from '../../kubernetes/records.ts';
import { LIFETIME_MS } from './manifests.ts';

const LABEL = RECORDS.probe.name;
const PODS = { apiVersion: 'v1', plural: 'pods', namespace };
/** The Job is removed last, so that any objects left behind still expire with it. */
const KINDS: Readonly<Record<string, ObjectSelection>> = {
  Pod: PODS,
  Service: { apiVersion: 'v1', plural: 'services', namespace },
  NetworkPolicy: { apiVersion: 'networking.k8s.io/v1', plural: 'networkpolicies', namespace },
  Job: { apiVersion: 'batch/v1', plural: 'jobs', namespace },
};
const PARALLEL = 16;
const timeoutMs = 15_000;

export class ProbeObjects {
  readonly #server: ObjectServer;
  readonly #name: string;
  readonly #signal: AbortSignal;
  readonly #limit = pLimit(PARALLEL);
  #owner: LiveObject | undefined;

  constructor(server: ObjectServer, name: string, signal: AbortSignal) {
    this.#server = server;
    this.#name = name;
    this.#signal = signal;
  }

  /** Creates an object of the probe. The first object created becomes the owner of all later ones. */
  async create(manifest: Manifest): Promise<LiveObject> {
    const owner = this.#owner;
    const { name } = manifest.metadata;
    const owned = owner && {
      ownerReferences: [
        { apiVersion: owner.apiVersion, kind: owner.kind, name: owner.metadata.name, uid: owner.metadata.uid },
      ],
    };
    const object = { ...manifest, metadata: { name, namespace, labels: { [LABEL]: this.#name }, ...owned } };
    const answer = await this.#limit(() =>
      this.#server.apply(
        { ...PODS, ...KINDS[manifest.kind], name },
        object,
        { manager: 'ichor', force: true },
        { signal: this.#signal, timeoutMs },
      ),
    );
    if (answer.kind !== 'applied') throw new Error(`${manifest.kind} ${name} belongs to another manager`);

    this.#owner ??= answer.object;
    return answer.object;
  }

  pods(): Promise<readonly LiveObject[]> {
    return this.#server.list({ ...PODS, labelSelector: `${LABEL}=${this.#name}` }, { signal: this.#signal, timeoutMs });
  }

  events(): Promise<readonly LiveObject[]> {
    return this.#server.list(
      { ...PODS, plural: 'events', fieldSelector: 'type=Warning' },
      { signal: this.#signal, timeoutMs },
    );
  }

  /** Removes this probe's objects, even after Ctrl-C. Also removes expired probes, but keeps other probes, which may still be running. */
  async remove(): Promise<void> {
    const expired = createdAt(this.#owner?.metadata) - LIFETIME_MS;
    for (const kind of Object.values(KINDS)) {
      const found = await this.#server.list({ ...kind, labelSelector: LABEL }, { timeoutMs });
      await Promise.all(
        found
          .filter(({ metadata }) => metadata.labels?.[LABEL] === this.#name || createdAt(metadata) < expired)
          .map(({ metadata: { name, uid } }) =>
            this.#limit(() => this.#server.remove({ ...kind, name }, uid, { timeoutMs })),
          ),
      );
    }
  }
}

function createdAt(metadata: ManifestMetadata | undefined): number {
  return Date.parse(String(metadata?.['creationTimestamp'])) || 0;
}
