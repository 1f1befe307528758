/** Tells a usable place for backups from text that would silently become another place. */
import { parseS3Address } from './s3-address.ts';

/** A scheme or host before a colon, as restic, rclone and scp write it, or the home folder of a shell. One letter is a drive. */
const NOT_A_FOLDER = /^(?:[^/\\:]{2,}:|~(?:\/|$))/;

/** What the text should be instead. Undefined for a folder, and for `s3://BUCKET/PREFIX`. */
export function backupLocationProblem(text: string): string | undefined {
  const address = parseS3Address(text);
  if (address === undefined) {
    if (text.startsWith('$')) return 'expected a path without variables: only a shell expands them';
    if (text !== '' && !NOT_A_FOLDER.test(text)) return undefined;
    if (text.startsWith('~')) return 'expected an absolute path: only a shell expands ~';

    return /^\s*s3:/i.test(text) ? BUCKET_FORM : 'expected a directory, such as a mounted share, or s3://BUCKET/PREFIX';
  }

  if (/[@#?%$]|:\d*$/.test(address.bucket)) return BUCKET_FORM;

  return address.prefix.split('/').includes('..') ? 'expected a prefix without ..' : undefined;
}

const BUCKET_FORM = 'expected s3://BUCKET/PREFIX, with the address of the S3 server in `backup.s3.endpoint`';

/** Writes a folder's path so that it cannot be taken for an address. */
export function asFolderLocation(path: string): string {
  return NOT_A_FOLDER.test(path) || path.startsWith('$') ? `./${path}` : path;
}
