/**
 * The error codes of Talos API calls, and the translation of failures into them. Server messages are redacted, because a rejected apply quotes
 * the config.
 */
import { Code, ConnectError } from '@connectrpc/connect';
import { IchorError, messageOf, type IchorErrorCode } from '../base/errors.ts';
import { DeadlineExceeded } from '../base/system.ts';
import { FOREIGN_CERTIFICATE } from '../reference/start-over.ts';

interface TalosErrorMeaning {
  readonly ichor: IchorErrorCode;
  readonly hint: string;
}

export const TALOS_ERROR_CODES = {
  unreachable: {
    ichor: 'unreachable',
    hint: 'Check that the machine is on, at this address, and that TCP port 50000 is open from here.',
  },
  deadline: {
    ichor: 'deadline',
    hint: 'The node did not answer in time. Try again, or look at its console.',
  },
  cancelled: { ichor: 'interrupted', hint: 'Run the same command again to continue.' },
  'in-maintenance': { ichor: 'failed', hint: 'The node runs without a config. Apply one with `ichor apply`.' },
  'certificate-required': {
    ichor: 'permission-denied',
    hint: "The node has a config: it must be called with the cluster's credentials.",
  },
  'certificate-refused': {
    ichor: 'permission-denied',
    hint: "The client certificate was not issued by this cluster's Talos CA, or allows more than client authentication. Generate a new talosconfig from the secrets bundle.",
  },
  /** Either side's certificate is outside its validity period. For a fresh certificate, this means clock skew. */
  'certificate-expired': {
    ichor: 'failed',
    hint: "Compare this computer's clock with the node's: a node that reaches no time server uses its hardware clock. The certificate of a talosconfig also expires; generate a new one from the secrets bundle.",
  },
  'wrong-ca': {
    ichor: 'identity-mismatch',
    hint: `The secrets were generated again or rotated, or a machine of another cluster answers at this address. ${FOREIGN_CERTIFICATE}`,
  },
  'wrong-name': {
    ichor: 'identity-mismatch',
    hint: 'The node belongs to this cluster, but its certificate does not cover this address: add the address to certSANs or use another address.',
  },
  'fingerprint-mismatch': {
    ichor: 'identity-mismatch',
    hint: "Compare with the fingerprint on the machine's own console; nothing was sent to it.",
  },
  'permission-denied': {
    ichor: 'permission-denied',
    hint: 'The call needs a role that these credentials do not carry (os:admin for changes).',
  },
  'not-available-yet': { ichor: 'failed', hint: 'The node is not ready for this call yet. Try again.' },
  'in-progress': { ichor: 'failed', hint: 'Another change is running on the node; wait for it.' },
  'already-exists': { ichor: 'failed', hint: 'The node has already done this.' },
  'invalid-argument': { ichor: 'failed', hint: 'The node rejected the request as invalid.' },
  'not-found': { ichor: 'not-found', hint: 'The requested item does not exist on the node.' },
  unimplemented: {
    ichor: 'unsupported',
    hint: 'The node does not support this call in its Talos version, role or state.',
  },
  'precondition-failed': { ichor: 'failed', hint: "The node's current state does not allow this call." },
  failed: { ichor: 'failed', hint: "Look at the node's log (`ichor logs NODE SERVICE`)." },
} as const satisfies Record<string, TalosErrorMeaning>;

export type TalosErrorCode = keyof typeof TALOS_ERROR_CODES;

export interface TalosErrorOptions {
  readonly hint?: string;
  readonly cause?: unknown;
}

export class TalosApiError extends IchorError {
  readonly talosCode: TalosErrorCode;

  constructor(talosCode: TalosErrorCode, message: string, options: TalosErrorOptions = {}) {
    const meaning = TALOS_ERROR_CODES[talosCode];
    super(meaning.ichor, message, { hint: options.hint ?? meaning.hint, cause: options.cause });
    this.talosCode = talosCode;
  }
}

/** A gRPC status other than OK. Used instead of ConnectError, whose constructor creates a slow Headers object. */
export class StatusError extends Error {
  override readonly name = 'StatusError';
  readonly code: Code;
  readonly rawMessage: string;

  constructor(rawMessage: string, code: Code) {
    super(rawMessage);
    this.code = code;
    this.rawMessage = rawMessage;
  }
}

/** True if `reason` is a Talos API error with one of these codes. */
export function isTalosError(reason: unknown, ...codes: readonly TalosErrorCode[]): reason is TalosApiError {
  return reason instanceof TalosApiError && (codes.length === 0 || codes.includes(reason.talosCode));
}

export interface CallContext {
  /** The node's label in messages, such as `cp-1 (10.0.4.101:50000)`. */
  readonly node: string;
  /** The call's name in messages, such as `ApplyConfiguration`. */
  readonly call: string;
  /** The call's signal. It distinguishes cancellation and timeouts from a broken connection. */
  readonly signal?: AbortSignal;
}

/** Translates any failure of a call into a TalosApiError. */
export function talosErrorFrom(reason: unknown, context: CallContext): TalosApiError {
  if (reason instanceof TalosApiError) return reason;
  const { code, why } = classify(reason, context.signal);
  return new TalosApiError(code, `${context.node}: ${context.call} failed: ${why}`, { cause: reason });
}

interface Verdict {
  readonly code: TalosErrorCode;
  readonly why: string;
}

function classify(reason: unknown, signal: AbortSignal | undefined): Verdict {
  // The code is Canceled both when we abort and when the server dies in mid-stream. Only our signal tells which.
  if (signal?.aborted) {
    if (signal.reason instanceof DeadlineExceeded) return { code: 'deadline', why: signal.reason.message };
    if (signal.reason instanceof TalosApiError) return { code: signal.reason.talosCode, why: signal.reason.message };
    return { code: 'cancelled', why: 'stopped by the caller' };
  }

  const inner = causes(reason);
  const own = inner.find((cause) => cause instanceof TalosApiError);
  if (own instanceof TalosApiError) return { code: own.talosCode, why: own.message };

  for (const cause of inner) {
    const verdict = fromNodeError(cause);
    if (verdict !== undefined) return verdict;
  }

  const grpc = inner.find((cause) => cause instanceof StatusError || cause instanceof ConnectError);
  if (grpc !== undefined)
    return { code: fromStatus(grpc.code, grpc.rawMessage), why: redactServerMessage(grpc.rawMessage) };

  return { code: 'failed', why: redactServerMessage(messageOf(reason)) };
}

/** OpenSSL and Node error codes, with the causes observed against a Go TLS server (test/contract/talos-api/talos-api.ts). */
const NODE_ERRORS: Readonly<Record<string, TalosErrorCode>> = {
  // Nothing listens: machine booting, apid between maintenance and mTLS.
  ECONNREFUSED: 'unreachable',
  EHOSTUNREACH: 'unreachable',
  // macOS reports these if a LAN host is off or the local interface is down.
  EHOSTDOWN: 'unreachable',
  ENETDOWN: 'unreachable',
  EADDRNOTAVAIL: 'unreachable',
  ENETUNREACH: 'unreachable',
  ETIMEDOUT: 'unreachable',
  ENOTFOUND: 'unreachable',
  EAI_AGAIN: 'unreachable',
  // The peer went away: process killed, power cut with an RST, reboot.
  ECONNRESET: 'unreachable',
  ECONNABORTED: 'unreachable',
  EPIPE: 'unreachable',
  ERR_STREAM_DESTROYED: 'unreachable',
  ERR_STREAM_PREMATURE_CLOSE: 'unreachable',
  ERR_HTTP2_INVALID_SESSION: 'unreachable',
  ERR_HTTP2_INVALID_STREAM: 'unreachable',
  ERR_HTTP2_GOAWAY_SESSION: 'unreachable',
  ERR_HTTP2_SESSION_ERROR: 'unreachable',
  ERR_HTTP2_STREAM_ERROR: 'unreachable',
  ERR_HTTP2_STREAM_CANCEL: 'unreachable',
  ERR_HTTP2_PING_CANCEL: 'unreachable',
  // The port does not speak TLS.
  ERR_SSL_WRONG_VERSION_NUMBER: 'unreachable',
  ERR_SSL_PACKET_LENGTH_TOO_LONG: 'unreachable',
  // The node's TLS alerts for a client certificate that is missing, from a foreign CA or self-signed, expired, or has the wrong key usage.
  // Recorded in the `06-auth.jsonl` files under test/fixtures/talos-wire.
  ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED: 'certificate-required',
  ERR_SSL_TLSV1_ALERT_UNKNOWN_CA: 'certificate-refused',
  ERR_SSL_SSLV3_ALERT_CERTIFICATE_EXPIRED: 'certificate-expired',
  ERR_SSL_SSLV3_ALERT_BAD_CERTIFICATE: 'certificate-refused',
  // OpenSSL 3.2 renamed the last two codes.
  'ERR_SSL_SSL/TLS_ALERT_CERTIFICATE_EXPIRED': 'certificate-expired',
  'ERR_SSL_SSL/TLS_ALERT_BAD_CERTIFICATE': 'certificate-refused',
  // Failures to verify the node's certificate.
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: 'wrong-ca',
  UNABLE_TO_GET_ISSUER_CERT: 'wrong-ca',
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: 'wrong-ca',
  SELF_SIGNED_CERT_IN_CHAIN: 'wrong-ca',
  DEPTH_ZERO_SELF_SIGNED_CERT: 'wrong-ca',
  CERT_SIGNATURE_FAILURE: 'wrong-ca',
  ERR_TLS_CERT_ALTNAME_INVALID: 'wrong-name',
  CERT_HAS_EXPIRED: 'certificate-expired',
  CERT_NOT_YET_VALID: 'certificate-expired',
};

function fromNodeError(reason: unknown): Verdict | undefined {
  if (!(reason instanceof Error) || !('code' in reason) || typeof reason.code !== 'string') return undefined;
  const code = codeOfNodeError(reason.code);
  return code === undefined ? undefined : { code, why: messageOf(reason) };
}

/** The meaning of a Node or OpenSSL error code, where it has one. */
export function codeOfNodeError(code: string): TalosErrorCode | undefined {
  return NODE_ERRORS[code];
}

function fromStatus(status: Code, text: string): TalosErrorCode {
  switch (status) {
    case Code.Unavailable:
      return fromUnavailable(text);
    case Code.FailedPrecondition:
      return fromFailedPrecondition(text);
    case Code.Unknown:
      return fromUnknown(text);
    case Code.DeadlineExceeded:
      return 'deadline';
    case Code.AlreadyExists:
      return 'already-exists';
    case Code.InvalidArgument:
    case Code.OutOfRange:
      return 'invalid-argument';
    case Code.NotFound:
      return 'not-found';
    case Code.PermissionDenied:
      // Talos also answers PermissionDenied for an unknown COSI type or namespace.
      return /^(resource type|namespace) ".*" is not supported$/.test(text) ? 'unimplemented' : 'permission-denied';
    case Code.Unauthenticated:
      return 'permission-denied';
    case Code.Unimplemented:
      return 'unimplemented';
    case Code.Canceled: // Our signal was not aborted: `http/2 stream closed with error code CANCEL`, the server was killed.
    case Code.Aborted: // connect-node's code for ECONNRESET and a destroyed stream.
      return 'unreachable';
    case Code.ResourceExhausted:
      // `ENHANCE_YOUR_CALM` (too many pings) closes the connection with the outcome unknown. Otherwise this code means that META is full.
      return text.includes('ENHANCE_YOUR_CALM') ? 'unreachable' : 'failed';
    case Code.Internal:
    case Code.DataLoss:
      return text.startsWith('http/2 stream closed') ? 'unreachable' : 'failed';
  }
}

/** gRPC status 14 means either a dead peer or a node component that is not running yet. */
function fromUnavailable(text: string): TalosErrorCode {
  // Go's TLS errors, as reported by an apid that proxies to another node. See the `06-auth.jsonl` files under test/fixtures/talos-wire.
  if (text.includes('tls: certificate required')) return 'certificate-required';
  if (text.includes('tls: expired certificate')) return 'certificate-expired';
  if (/tls: (unknown certificate authority|bad certificate)/.test(text)) return 'certificate-refused';
  if (text.includes('x509: certificate is valid for')) return 'wrong-name';
  if (text.includes('x509: certificate signed by unknown authority')) return 'wrong-ca';

  // apid is up, but its backend is not: `… dial unix /system/run/machined/machine.sock`, `ListPodSandbox … from runtime service failed`.
  if (text.includes('dial unix ') || text.includes('from runtime service failed')) return 'not-available-yet';

  return 'unreachable';
}

/**
 * gRPC status 9 covers permanent failures and transient ones: `bootstrap is not available yet`, `time is not in sync yet`, `etcd service is
 * not ready for recovery yet`.
 */
function fromFailedPrecondition(text: string): TalosErrorCode {
  if (/already in progress|configuration was already applied/.test(text)) return 'in-progress';
  if (/\byet\b/.test(text)) return 'not-available-yet';
  if (/not supported in container mode|can only be performed on a control plane/.test(text)) return 'unimplemented';
  return 'precondition-failed';
}

/** gRPC status 2 carries machined's plain Go errors. */
function fromUnknown(text: string): TalosErrorCode {
  if (text.includes('rpc not supported for learner')) return 'not-available-yet';
  if (/^service ".*" not defined$|^log ".*" was not registered$/.test(text)) return 'not-found';
  if (/doesn't support .* operation via API/.test(text)) return 'unimplemented';
  if (/^failed to parse config:|path must be a regular file|^failed to parse image reference/.test(text))
    return 'invalid-argument';
  return 'failed';
}

const UNKNOWN_KEYS = 'unknown keys found during decoding:';

/** Removes config values from a server message. A rejected apply quotes the config, whose values may be secrets. */
export function redactServerMessage(text: string): string {
  const diff = text.search(/\n(diff:|Config diff:)/);
  const shown = diff < 0 ? text : `${text.slice(0, diff)} (the differences are left out: they may hold secrets)`;

  // go-yaml: "cannot unmarshal !!str `the value` into int".
  const unquoted = shown.replace(/(cannot (?:unmarshal|construct) \S+) `[^`]*`/g, '$1');
  const keys = unquoted.indexOf(UNKNOWN_KEYS);
  if (keys < 0) return unquoted.trim();

  const start = keys + UNKNOWN_KEYS.length;
  const named = unquoted.slice(start).split('\n').flatMap(keyOfLine);
  return [unquoted.slice(0, start), ...named].join('\n');
}

/** Strips the value from a line of YAML. Drops lines that have no key, such as list items and block text. */
function keyOfLine(line: string): readonly string[] {
  const [, key, value] = /^(\s*(?:- )*[\w$./-]+:)(?:\s+(\S.*))?$/.exec(line) ?? [];
  if (key === undefined) return [];
  return [value === undefined ? key : `${key} …`];
}

function causes(reason: unknown): readonly unknown[] {
  const chain: unknown[] = [];
  for (let next = reason; next instanceof Error && !chain.includes(next); next = next.cause) chain.push(next);
  return chain;
}
