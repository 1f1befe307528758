/** Translates Proxmox API failures into Ichor's error codes. */
import { IchorError, messageOf, type IchorErrorCode, ReplyError } from '../../base/errors.ts';
import { DeadlineExceeded } from '../../base/system.ts';
import type { ProxmoxReply } from './transport.ts';

export interface ProxmoxCall {
  /** The host and port of the API server, such as `atlas:8006`. */
  readonly server: string;
  /** `POST /nodes/atlas/qemu` */
  readonly call: string;
  readonly signal: AbortSignal;
}

interface ErrorClassification {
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

/** Translates an unsuccessful response. */
export function errorOfReply(reply: ProxmoxReply, { server, call }: ProxmoxCall): IchorError {
  const { code, hint } = classifyReply(reply);
  const text = replyErrorText(reply);
  return new ReplyError(code, `Proxmox API at ${server}: ${call} answered ${reply.status}: ${text}`, {
    reply: { status: reply.status, text },
    hint,
  });
}

/** Proxmox reports a missing VM as a 500 whose text names its config file (pve-guest-common AbstractConfig.pm). */
export function isVmMissing({ status, reason }: ProxmoxReply): boolean {
  return status === 500 && /does not exist/.test(reason);
}

/** The API forwards a call to its target host. The call fails or hangs if that host is off, and the name lookup fails if it was removed. */
export function mayBeHostDown(reason: unknown): boolean {
  if (reason instanceof ReplyError && [595, 596].includes(reason.reply.status)) return true;
  return reason instanceof IchorError && (reason.code === 'deadline' || reason.message.includes('hostname lookup'));
}

/** Matches `unable to create VM 301 - VM 301 already exists on node 'atlas'`, and nextid's `vmid: VM 301 already exists`. */
export function isVmIdTaken(reply: ProxmoxReply): boolean {
  return reply.status >= 400 && /already exists/.test(replyErrorText(reply));
}

/**
 * The reason phrase, followed by each parameter's error. If a proxy dropped the phrase, falls back to the `message` that newer versions put in
 * the body.
 */
export function replyErrorText({ reason, body }: ProxmoxReply): string {
  const { errors, message } = fieldsOf(body);
  const faults = Object.entries(fieldsOf(errors)).map(([name, fault]) => `${name}: ${String(fault).trim()}`);
  const description = reason.trim() === '' && typeof message === 'string' ? message.trim() : reason.trim();
  return [description || '(no text)', ...faults].join('; ');
}

/** Temporary errors: a held lock, a slow fork, a busy cluster file system, or a config that changed since it was read. */
const BUSY = /got timeout|got no worker upid|lock request timeout|command timed out|checksum miss?match \(file change/;

/** Temporary refusals, in an answer or at the end of a task: a later attempt may succeed. */
export function isBusy(text: string): boolean {
  return BUSY.test(text);
}

function classifyReply(reply: ProxmoxReply): ErrorClassification {
  const text = replyErrorText(reply);
  switch (reply.status) {
    case 401:
      return {
        code: 'permission-denied',
        hint: 'Check the token: USER@REALM!NAME=SECRET, not expired, its user enabled.',
      };
    case 403:
      return {
        code: 'permission-denied',
        hint: 'Grant the privilege that the error names. With privilege separation, both the token and its user need each privilege: docs/guide/proxmox.md lists them.',
      };
    case 501:
      return { code: 'unsupported', hint: 'This version of Proxmox VE may be older than Ichor supports.' };
    // Pseudo codes of AnyEvent::HTTP: the API host cannot reach the target host.
    case 595:
    case 596:
      return { code: 'unreachable', hint: 'Check that the target Proxmox host is running.' };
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
    // Not JSON, such as a proxy's error page.
    return {};
  }
}
