/**
 * A Redfish client that handles redirects, ETags, tasks and errors. Each request carries the login, because a killed run's session would
 * occupy one of the BMC's few slots.
 */
import type { IchorError } from '../../base/errors.ts';
import { fieldsOf, listField, textField, type Fields } from '../../base/record.ts';
import type { Device } from '../../spec/power.ts';
import { createHttpDevice, pollUntilTrue, parseJson, sanitizeDeviceText, type HttpDevice } from './device.ts';
import type { DeviceAccess, HttpReply } from './transport.ts';

const HEADERS = { accept: 'application/json', 'accept-encoding': 'identity', 'odata-version': '4.0' };
/** Temporary errors: iDRAC is not ready or has just powered off, or iLO is in its POST. */
const BUSY = /SYS518|ActionParameterValueConflict|InvalidOperationForSystemState|UnableToModifyDuringSystemPOST/;
const BUSY_TIMEOUT_MS = 3 * 60_000;
const TASK_TIMEOUT_MS = 5 * 60_000;

export interface Resource {
  readonly path: string;
  readonly fields: Fields;
  readonly etag: string | undefined;
}

export function linkOf(value: unknown): string | undefined {
  return textField(fieldsOf(value), '@odata.id');
}

export function isAccepted({ status }: HttpReply): boolean {
  return status < 300;
}

export class RedfishClient {
  readonly error: HttpDevice['error'];
  readonly #device: HttpDevice;
  readonly #access: DeviceAccess;

  constructor(device: Device, access: DeviceAccess) {
    this.#device = createHttpDevice('redfish', device, access, 'basic');
    this.#access = access;
    this.error = (code, why, hint) => this.#device.error(code, why, hint);
  }

  async get(path: string, signal: AbortSignal): Promise<Resource> {
    const reply = await this.#send('GET', path, signal);
    const fields = parseJson(reply.body);
    if (!isAccepted(reply)) throw this.refusal(`to show ${sanitizeDeviceText(path)}`, reply);
    if (fields === undefined)
      throw this.error(
        'failed',
        `${sanitizeDeviceText(path)} is not JSON`,
        'Check that this address is a BMC with Redfish.',
      );

    return { path, fields, etag: reply.headers['etag'] ?? textField(fields, '@odata.etag') };
  }

  /** Fetches a collection's members sequentially, since a BMC handles one request at a time. Empty if `path` is undefined. */
  async members(path: string | undefined, signal: AbortSignal): Promise<readonly Resource[]> {
    const found: Resource[] = [];
    const links = path === undefined ? [] : listField((await this.get(path, signal)).fields, 'Members');
    for (const link of links.flatMap((one) => linkOf(one) ?? [])) found.push(await this.get(link, signal));
    return found;
  }

  /** Tries the ETag, then its strong form, then none: some BMCs reject their own weak ETag, and some reject any. The caller checks the status. */
  async patch({ path, etag }: Resource, body: Fields, signal: AbortSignal): Promise<HttpReply> {
    for (const tag of new Set(etag === undefined ? [] : [etag, etag.replace(/^W\//, '')])) {
      const reply = await this.#change('PATCH', { path, body, tag }, signal);
      if (reply.status !== 412) return reply;
    }
    return this.#change('PATCH', { path, body }, signal);
  }

  post(path: string, body: Fields, signal: AbortSignal): Promise<HttpReply> {
    return this.#change('POST', { path, body }, signal);
  }

  /** Builds the error for a refused request. `what` completes the message "it refused …". */
  refusal(what: string, { status, body }: HttpReply): IchorError {
    const error = fieldsOf(parseJson(body)?.['error']);
    const details = listField(error, '@Message.ExtendedInfo').flatMap(
      (one) => textField(fieldsOf(one), 'Message') ?? [],
    );
    const why = sanitizeDeviceText(details.join(' ') || (textField(error, 'message') ?? body));

    return this.error(
      status === 403 ? 'permission-denied' : 'failed',
      `it refused ${what} (${[status, why].filter(Boolean).join(': ')})`,
      status === 403
        ? 'The account needs the role Operator, and some functions need a licence.'
        : 'The log of the BMC may say more.',
    );
  }

  async #change(
    method: string,
    { path, ...sent }: { path: string } & RequestPayload,
    signal: AbortSignal,
  ): Promise<HttpReply> {
    const { clock } = this.#access;
    let reply: HttpReply = { status: 0, headers: {}, body: '' };
    await pollUntilTrue(clock, BUSY_TIMEOUT_MS, signal, async () => {
      reply = await this.#send(method, path, signal, sent);
      return isAccepted(reply) || !BUSY.test(reply.body);
    });
    const monitor = reply.status === 202 ? reply.headers['location'] : undefined;
    if (monitor === undefined) return reply;

    const hasEnded = await pollUntilTrue(clock, TASK_TIMEOUT_MS, signal, async () => {
      reply = await this.#send('GET', monitor, signal);
      const state = textField(parseJson(reply.body) ?? {}, 'TaskState') ?? '';
      // Some BMCs delete a task as soon as it ends. The effect is read back anyway.
      if (reply.status === 404) reply = { ...reply, status: 200 };
      if (/Exception|Killed|Cancelled/.test(state)) reply = { ...reply, status: 500 };
      return reply.status !== 202 && !/New|Starting|Running|Pending/.test(state);
    });

    return hasEnded ? reply : { ...reply, status: 504, body: 'its task did not finish' };
  }

  /** Uses only the path of a link or redirect, so that the password never goes to another host. */
  async #send(
    method: string,
    link: string,
    signal: AbortSignal,
    { body, tag }: RequestPayload = {},
  ): Promise<HttpReply> {
    const headers = {
      ...HEADERS,
      ...(tag !== undefined && { 'if-match': tag }),
      ...(body && { 'content-type': 'application/json' }),
    };
    const attempt = (to: string): Promise<HttpReply> => {
      const { pathname, search } = new URL(to, 'https://bmc');
      return this.#device.send(
        { method, path: pathname + search, headers, body: body && JSON.stringify(body) },
        signal,
      );
    };
    const reply = await attempt(link);
    const { location } = reply.headers;
    if ([301, 302, 307, 308].includes(reply.status) && location !== undefined) return attempt(location);

    return method === 'GET' && reply.status >= 500 ? attempt(link) : reply;
  }
}

interface RequestPayload {
  readonly body?: Fields;
  readonly tag?: string;
}
