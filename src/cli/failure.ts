/** Converts errors into messages and exit codes. */
import { ERROR_CODES, IchorError, messageOf, type IchorErrorCode } from '../base/errors.ts';
import { isFileError, describeFileError } from '../base/file-trouble.ts';
import type { Finding } from '../spec/finding.ts';

export interface ReportedError {
  readonly code: IchorErrorCode;
  readonly message: string;
  readonly findings: readonly Finding[];
}

/**
 * Thrown by a command that has finished its output and only needs a non-zero exit code, such as `check` with errors or `plan` with pending
 * changes.
 */
export class Exit extends Error {
  override readonly name = 'Exit';
  readonly code: number;
  /** The error to print with `--output json`, if the command has printed only text. */
  readonly error: ReportedError | undefined;

  constructor(code: number, error?: ReportedError) {
    super(`exit ${code}`);
    this.code = code;
    this.error = error;
  }
}

export function exitCodeOf(reason: unknown): number {
  if (reason instanceof Exit) return reason.code;
  if (reason instanceof IchorError) return ERROR_CODES[reason.code].exit;
  if (isFileError(reason)) return ERROR_CODES['invalid-input'].exit;
  return ERROR_CODES.internal.exit;
}

/** Formats an error with its location and hint. An internal error includes its stack trace, for bug reports. */
export function renderFailure(reason: unknown): string {
  if (reason instanceof Exit) return '';
  if (isFileError(reason))
    return `error: ${fileErrorText(reason)}\n  hint: ${reason.code === 'ENOSPC' ? 'Free some disk space, or use another path.' : 'Check the path, and the permissions of the file and its directory.'}`;
  if (!(reason instanceof IchorError)) {
    const stack = reason instanceof Error && reason.stack !== undefined ? reason.stack : messageOf(reason);
    return `error: a defect in Ichor: ${messageOf(reason)}\n${stack}\nPlease report it with the command that you ran.`;
  }

  const where = reason.where === undefined ? '' : `${reason.where.file}:${reason.where.line}:${reason.where.column}: `;
  const hint = reason.hint === undefined ? '' : `\n  hint: ${reason.hint}`;
  const frame = reason.frame?.replaceAll(/^/gm, '  ');

  return `${where}error: ${reason.message}${frame === undefined ? '' : `\n${frame}`}${hint}`;
}

function fileErrorText(reason: Error & { readonly code: string }): string {
  const path = 'path' in reason && typeof reason.path === 'string' ? reason.path : undefined;
  return path === undefined ? reason.message : `${path}: ${describeFileError(reason)}`;
}
