/** Creates, finds and removes the objects of one probe. */
import pLimit from 'p-limit';
import { IchorError, messageOf } from '../../base/errors.ts';
import { listKind, type Kind, type Selector } from '../../kubernetes/kinds/kind.ts';
import { EVENTS, PODS, type ObjectEvent, type Pod } from '../../kubernetes/kinds/pods.ts';
import type { LiveObject, Manifest, ObjectSelection, ObjectServer, ManifestMetadata } from '../../kubernetes/port.ts';
import { RECORD_NAMESPACE as namespace, RECORDS } from '../../kubernetes/records.ts';
import { LIFETIME_MS } from './manifests.ts';

const LABEL = RECORDS.probe.name;
const POD_PLACE = { apiVersion: 'v1', plural: 'pods', namespace };
/** The Job is removed last, so that any objects left behind still expire with it. */
const KINDS: Readonly<Record<string, ObjectSelection>> = {
  Pod: POD_PLACE,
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
        { ...POD_PLACE, ...KINDS[manifest.kind], name },
        object,
        { manager: 'ichor', force: true },
        { signal: this.#signal, timeoutMs },
      ),
    );
    if (answer.kind !== 'applied') throw new Error(`${manifest.kind} ${name} belongs to another manager`);

    this.#owner ??= answer.object;
    return answer.object;
  }

  async createPod(manifest: Manifest): Promise<Pod> {
    return PODS.parse(await this.create(manifest));
  }

  pods(): Promise<readonly Pod[]> {
    return this.#list(PODS, { labelSelector: `${LABEL}=${this.#name}` });
  }

  events(): Promise<readonly ObjectEvent[]> {
    return this.#list(EVENTS, { fieldSelector: 'type=Warning' });
  }

  /** Any failure rejects as `unreachable`: unlike a refused pod, a failed read says nothing about a node. */
  async #list<T>(kind: Kind<T>, selector: Selector): Promise<readonly T[]> {
    try {
      return await listKind(this.#server, kind, { signal: this.#signal, timeoutMs }, { namespace, ...selector });
    } catch (cause) {
      throw new IchorError('unreachable', messageOf(cause), { cause });
    }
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
