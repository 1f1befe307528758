/** A config on the kernel command line, `talos.config.early` or `talos.config.inline`: base64 over Zstandard (RFC 8878), in one piece or several. */
import { zstdDecompressSync } from 'node:zlib';

/** Returns undefined if no argument has the key. Throws if the value cannot be decoded. */
export function inlineConfigOf(commandLine: readonly string[], key: string): string | undefined {
  const pieces = commandLine.flatMap((argument) =>
    argument.startsWith(`${key}=`) ? [argument.slice(key.length + 1)] : [],
  );
  return pieces.length === 0 ? undefined : zstdDecompressSync(Buffer.from(pieces.join(''), 'base64')).toString('utf8');
}
