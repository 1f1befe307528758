/** Decodes stored secrets and the files of a backup, which must open in every form that Ichor has ever accepted. */
import { decodeText } from '../base/text-file.ts';

/** As `decodeText`, but also reads UTF-16 without a byte order mark. Its first character is ASCII, so one of its two bytes is zero. */
export function decodeStoredText(bytes: Uint8Array, named: string): string {
  const [first, second] = bytes;
  if ((first === 0) === (second === 0)) return decodeText(bytes, named);

  const mark = first === 0 ? Buffer.of(0xfe, 0xff) : Buffer.of(0xff, 0xfe);
  return decodeText(Buffer.concat([mark, bytes]), named);
}
