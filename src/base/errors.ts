/**
 * The one error type of Ichor and its closed set of codes. For each interface (Talos API, Kubernetes, files, HTTP) one translator turns its
 * errors into these; the command line and the HTTP server turn codes into exit codes and statuses.
 */

/** A position in a user's file. Lines and columns count from 1. */
export interface SourcePosition {
  readonly file: string;
  readonly line: number;
  readonly column: number;
}

interface CodeMeaning {
  /** The exit code of the process. */
  readonly exit: 1 | 2 | 3 | 4 | 5 | 130;
  readonly http: number;
  readonly meaning: string;
}

export const ERROR_CODES = {
  'invalid-input': { exit: 1, http: 400, meaning: 'The cluster file, a flag or an input file is invalid.' },
  'not-found': { exit: 1, http: 404, meaning: 'A file, node or name that was asked for does not exist.' },
  'secret-unavailable': {
    exit: 1,
    http: 400,
    meaning: 'A secret reference could not be resolved, or a key to decrypt with is missing.',
  },
  'changes-pending': { exit: 2, http: 200, meaning: 'Changes are pending.' },
  failed: { exit: 3, http: 502, meaning: 'A node or service failed to carry out a request.' },
  unsupported: {
    exit: 3,
    http: 501,
    meaning: 'The node or service does not support this call in its current version or state.',
  },
  'permission-denied': { exit: 3, http: 403, meaning: 'The credentials are known but do not allow this.' },
  refused: { exit: 4, http: 409, meaning: 'A safety check forbids the action, or a confirmation is missing.' },
  'world-moved': { exit: 4, http: 409, meaning: 'State that the plan depends on has changed since it was read.' },
  'identity-mismatch': { exit: 4, http: 409, meaning: 'The machine that answered is not the expected one.' },
  unreachable: { exit: 5, http: 503, meaning: 'Nothing answered, or the connection broke.' },
  deadline: { exit: 5, http: 504, meaning: 'The answer did not come in time.' },
  interrupted: {
    exit: 130,
    http: 499,
    meaning: 'Stopped by the user; can be continued by running the same command again.',
  },
  internal: { exit: 3, http: 500, meaning: 'A defect in Ichor.' },
} as const satisfies Record<string, CodeMeaning>;

export type IchorErrorCode = keyof typeof ERROR_CODES;

export interface IchorErrorOptions {
  /** What to do next, as a full sentence. */
  readonly hint?: string;
  readonly where?: SourcePosition;
  /** The lines around `where`, without secrets. */
  readonly frame?: string | undefined;
  readonly cause?: unknown;
}

/** The message says what failed, on what, and why; the hint says what to do next. Neither ever holds a secret. */
export class IchorError extends Error {
  override readonly name = 'IchorError';
  readonly code: IchorErrorCode;
  readonly hint: string | undefined;
  readonly where: SourcePosition | undefined;
  readonly frame: string | undefined;

  constructor(code: IchorErrorCode, message: string, options: IchorErrorOptions = {}) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.code = code;
    this.hint = options.hint;
    this.where = options.where;
    this.frame = options.frame;
  }
}

/** Another run is changing the cluster. This run can be retried later. */
export class BusyError extends IchorError {
  constructor(message: string, options: IchorErrorOptions) {
    super('refused', message, options);
  }
}

/** A server has answered with an HTTP error. `reply` has its status and its own words. */
export class ReplyError extends IchorError {
  readonly reply: { readonly status: number; readonly text: string };

  constructor(code: IchorErrorCode, message: string, options: IchorErrorOptions & Pick<ReplyError, 'reply'>) {
    super(code, message, options);
    this.reply = options.reply;
  }
}

/** This computer could not fetch something, so nothing was sent to the cluster, and no response of it is missing. */
export class DownloadError extends IchorError {}

/** The message of any thrown value, without a stack. */
export function messageOf(reason: unknown): string {
  // Node.js reports a host with several failed addresses as an error without a message.
  if (reason instanceof AggregateError && reason.message === '') return reason.errors.map(messageOf).join('; ');
  return reason instanceof Error ? reason.message : String(reason);
}

/** The error and all errors behind it, outermost first. */
export function causesOf(reason: unknown): readonly unknown[] {
  const causes = new Set([reason]);
  for (const cause of causes) {
    if (cause instanceof Error && cause.cause !== undefined) causes.add(cause.cause);
    if (cause instanceof AggregateError) for (const inner of cause.errors) causes.add(inner);
  }
  return [...causes];
}

/** Ends an exhaustive `switch`: the compiler proves that the call is unreachable. */
export function assertNever(value: never): never {
  throw new IchorError('internal', `unexpected value: ${JSON.stringify(value)}`);
}
