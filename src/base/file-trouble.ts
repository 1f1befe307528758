/** Readable messages for file system errors. */
import { messageOf } from './errors.ts';

/**
 * True for a common file system error, such as a missing file or denied access. `path` is not required, since the error from reading a folder
 * has none.
 */
export function isFileError(reason: unknown): reason is Error & { readonly code: string } {
  return (
    reason instanceof Error &&
    'syscall' in reason &&
    'code' in reason &&
    typeof reason.code === 'string' &&
    Object.hasOwn(FILE_ERROR_MESSAGES, reason.code)
  );
}

/** The reason to print after a path: `there is no such file or folder`. */
export function describeFileError(reason: unknown): string {
  return isFileError(reason) ? (FILE_ERROR_MESSAGES[reason.code] ?? reason.message) : messageOf(reason);
}

const FILE_ERROR_MESSAGES: Readonly<Record<string, string>> = {
  ENOENT: 'there is no such file or directory',
  EISDIR: 'this is a directory',
  ENOTDIR: 'a part of this path is a file, not a directory',
  EEXIST: 'this already exists',
  EACCES: 'you are not allowed to read or write this',
  EPERM: 'the system does not allow this',
  EROFS: 'this file system is read-only',
  ENOSPC: 'no space is left there',
  EFBIG: 'the file would be larger than the system allows',
  ENAMETOOLONG: 'this name is too long',
  ELOOP: 'the symbolic links form a loop',
  ENXIO: 'nothing can be read here: it is a socket, or its device is gone',
};
