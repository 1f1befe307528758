/** Lets the readers of one plan or assessment share the API server's answers. At other times every request is sent. */
import { IchorError } from '../base/errors.ts';
import { monotonic, type Clock } from '../base/system.ts';
import { errorOfReply } from './errors.ts';
import type { Exchange } from './exchange.ts';
import { parseApiVersions } from './object-calls.ts';
import type { KubernetesCallOptions } from './port.ts';
import type { KubernetesReply, KubernetesRequest } from './transport.ts';

interface Entry {
  readonly at: number;
  readonly options: KubernetesCallOptions | undefined;
  readonly reply: Promise<KubernetesReply>;
}

type Get = (path: string) => Promise<KubernetesReply>;

/** A reader that polls sees a change after this time at the latest. */
const MAX_AGE_MS = 5_000;
/** Requests that test whether something answers now, and logs. */
const LIVE_PATH = /^\/readyz|\/proxy\/|\/log$/;
const BUILT_IN_GROUP = /^([^./]+|([^./]+|rbac\.authorization)\.k8s\.io)\//;
const NOT_SERVED: KubernetesReply = { status: 404, body: 'the server could not find the requested resource' };

export class ReadCache {
  readonly #clock: Clock;
  #entries: Map<string, Entry> | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Caches until the task ends or writes something. */
  async during<T>(task: () => Promise<T>): Promise<T> {
    this.#entries = new Map();
    try {
      return await task();
    } finally {
      this.#entries = undefined;
    }
  }

  clear(): void {
    this.#entries?.clear();
  }

  wrap(exchange: Exchange, server: string): Exchange {
    return async (request, expected, options) => {
      if (isWrite(request)) this.#entries = undefined;
      const isPlainRead = request.method === 'GET' && expected.statuses.every((status) => status < 300);
      if (this.#entries === undefined || !isPlainRead || LIVE_PATH.test(request.path))
        return exchange(request, expected, options);

      const get: Get = (path) =>
        this.#share(`${server}${path}`, options, () =>
          exchange({ method: 'GET', path }, { statuses: [200, 404], read: (reply) => reply }, options),
        );
      const reply = (await mayBeServed(request.path, get)) ? await get(request.path) : NOT_SERVED;
      if (reply.status === 404) throw errorOfReply(reply, { server, call: `GET ${request.path}` });

      try {
        return expected.read(reply);
      } catch {
        // An unreadable answer is asked for again, so that its error names the server and the call.
        return exchange(request, expected, options);
      }
    };
  }

  /** A failure is not kept. It reaches only the callers that were waiting with the same deadline and signal. */
  async #share(key: string, options: Entry['options'], send: () => Promise<KubernetesReply>): Promise<KubernetesReply> {
    const entries = this.#entries;
    const at = monotonic(this.#clock);
    const known = entries?.get(key);
    const entry = known !== undefined && at - known.at < MAX_AGE_MS ? known : { at, options, reply: send() };
    entries?.set(key, entry);

    try {
      return await entry.reply;
    } catch (reason) {
      if (entries?.get(key) === entry) entries.delete(key);
      if (entry.options?.timeoutMs === options?.timeoutMs && entry.options?.signal === options?.signal) throw reason;
      return send();
    }
  }
}

function isWrite({ method, path }: KubernetesRequest): boolean {
  return method !== 'GET' && !/[?&]dryRun=All|\/subjectaccessreviews$/.test(path);
}

/** False only if the server's list of APIs was read, and lacks the group and version of this path. */
async function mayBeServed(path: string, get: Get): Promise<boolean> {
  const apiVersion = /^\/apis\/([^/?]+\/[^/?]+)/.exec(path)?.[1];
  if (apiVersion === undefined || BUILT_IN_GROUP.test(apiVersion)) return true;

  try {
    const { status, body } = await get('/apis');
    return status !== 200 || parseApiVersions(body).includes(apiVersion);
  } catch (reason) {
    if (reason instanceof IchorError && reason.code === 'deadline') throw reason;
    return true;
  }
}
