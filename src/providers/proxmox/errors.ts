/** Everything that can go wrong with a call to a Proxmox API, translated once into Ichor's codes. */
import { IchorError, messageOf, type IchorErrorCode } from '../../base/errors.ts';
import { DeadlineExceeded } from '../../base/system.ts';
import type { ProxmoxReply } from './transport.ts';

export interface ProxmoxCall {
  /** `atlas:8006` */
  readonly server: string;
  /** `POST /nodes/atlas/qemu` */
  readonly call: string;
  readonly signal: AbortSignal;
}

interface Verdict {
  readonly code: IchorErrorCode;
  readonly hint?: string;
}

export function proxmoxErrorFrom(reason: unknown, { server, call, signal }: ProxmoxCall): IchorError {
  if (reason instanceof IchorError) return reason;
  const fail = (code: IchorErrorCode, why: string): IchorError =>
    new IchorError(code, `Proxmox API at ${server}: ${call} failed: ${why}`, { cause: reason });
  if (!signal.aborted) return fail('unreachable', messageOf(reason));
  return signal.reason instanceof DeadlineExceeded
    ? fail('deadline', signal.reason.message)
    : fail('interrupted', 'stopped by the caller');
}

/** For every answer that is no success. */
export function errorOfReply(reply: ProxmoxReply, { server, call }: ProxmoxCall): IchorError {
  const { code, hint } = verdictOf(reply);
  return new IchorError(
    code,
    `Proxmox API at ${server}: ${call} answered ${reply.status}: ${textOf(reply)}`,
    hint === undefined ? {} : { hint },
  );
}

/** A missing machine is a 500 there, whose text names its configuration file (pve-guest-common AbstractConfig.pm). */
export function isMissing({ status, reason }: ProxmoxReply): boolean {
  return status === 500 && /does not exist/.test(reason);
}

/** The API forwards a call to the host that it is about. That fails or hangs if the host is off, and cannot start if it was removed. */
export function mayBeHostDown(reason: unknown): boolean {
  return (
    reason instanceof IchorError &&
    (reason.code === 'deadline' || /answered 59[56]|hostname lookup/.test(reason.message))
  );
}

/** `unable to create VM 301 - VM 301 already exists on node 'atlas'`; `vmid: VM 301 already exists` of nextid. */
export function isTaken(reply: ProxmoxReply): boolean {
  return reply.status >= 400 && /already exists/.test(textOf(reply));
}

/**
 * The reason phrase, then what is wrong with each parameter. `message` in the body, which newer versions have besides, is the only text
 * where a proxy in between has dropped the phrase.
 */
export function textOf({ reason, body }: ProxmoxReply): string {
  const { errors, message } = fieldsOf(body);
  const faults = Object.entries(fieldsOf(errors)).map(([name, fault]) => `${name}: ${String(fault).trim()}`);
  const said = reason.trim() === '' && typeof message === 'string' ? message.trim() : reason.trim();
  return [said || '(no text)', ...faults].join('; ');
}

/** Other operations that hold a lock, a host that forks too slowly, a cluster file system that is busy, a config that has changed since it was read. */
const BUSY = /got timeout|got no worker upid|lock request timeout|command timed out|checksum miss?match \(file change/;

/** Temporary refusals, in an answer or at the end of a task: a later attempt may succeed. */
export function isBusy(text: string): boolean {
  return BUSY.test(text);
}

function verdictOf(reply: ProxmoxReply): Verdict {
  const text = textOf(reply);
  switch (reply.status) {
    case 401:
      return {
        code: 'permission-denied',
        hint: 'Check the token: USER@REALM!NAME=SECRET, not expired, its user enabled.',
      };
    case 403:
      return {
        code: 'permission-denied',
        hint: 'The text names path and privilege. A token with privilege separation has rights of its own, which its user must have as well: docs/guide/proxmox.md lists them.',
      };
    case 501:
      return { code: 'unsupported', hint: 'This version of Proxmox VE may be older than what Ichor knows.' };
    // Pseudo codes of AnyEvent::HTTP: the host that was asked cannot reach the one that it is about.
    case 595:
    case 596:
      return { code: 'unreachable', hint: 'Is that host of the Proxmox cluster on?' };
    default:
      if (/no quorum/.test(text))
        return { code: 'failed', hint: 'The Proxmox cluster itself has lost its quorum: repair that first.' };
      return { code: isBusy(text) ? 'unreachable' : 'failed' };
  }
}

function fieldsOf(value: unknown): Readonly<Record<string, unknown>> {
  if (typeof value === 'object' && value !== null) return { ...value };
  if (typeof value !== 'string') return {};
  try {
    const parsed: unknown = JSON.parse(value);
    return typeof parsed === 'object' ? fieldsOf(parsed ?? undefined) : {};
  } catch {
    // No JSON: a page of a proxy.
    return {};
  }
}
