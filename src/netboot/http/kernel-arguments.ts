/**
 * Kernel arguments that tell Talos where the config server is, how to authenticate and which CA to trust. None is secret, so they can go into
 * a public script.
 */
import { IDENTITY_VARIABLES } from './machine.ts';

/** `authority` is the PEM of the server's CA. Omit it for plain HTTP. */
export function configArguments(url: string, authority?: string): readonly string[] {
  return [
    `talos.config=${url}/config`,
    'talos.config.oauth.client_id=ichor',
    ...IDENTITY_VARIABLES.map((name) => `talos.config.oauth.extra_variable=${name}`),
    // Talos 1.11 and later read `talos.config.early` before fetching `talos.config`, so the CA is trusted for that download.
    ...(authority === undefined ? [] : [`talos.config.early=${inlineConfig(trustedRoot(authority))}`]),
  ];
}

/** A TrustedRootsConfig document. On its own, without a v1alpha1 config, it puts Talos in maintenance mode. */
export function trustedRoot(authority: string): string {
  const lines = authority.trim().split('\n');
  return `apiVersion: v1alpha1\nkind: TrustedRootsConfig\nname: ichor\ncertificates: |\n${lines.map((line) => ` ${line}\n`).join('')}`;
}

/** Whether the argument holds only a trusted CA certificate, as `configArguments` writes it, and no keys. */
export function isTrustedRoot(argument: string): boolean {
  const [, encoded = ''] = /^talos\.config\.early=(.+)$/.exec(argument) ?? [];
  const text = Buffer.from(encoded, 'base64').subarray(HEAD_BYTES).toString('utf8');
  const [, certificates = ''] =
    /^apiVersion: v1alpha1\nkind: TrustedRootsConfig\nname: \S+\ncertificates: \|\n((?: .*\n)+)$/.exec(text) ?? [];
  return certificates !== '' && !certificates.includes('PRIVATE') && encoded === inlineConfig(text);
}

/** Encodes a config for `talos.config.early` and `talos.config.inline`: Zstandard, then base64. */
export function inlineConfig(text: string): string {
  return Buffer.from(zstandardFrame(Buffer.from(text))).toString('base64');
}

/** The header size of a single-block Zstandard frame. */
const HEAD_BYTES = 12;
/** The longest block of RFC 8878 §3.1.1.2.4. */
const MAX_BLOCK_BYTES = 128 * 1024;

/** Writes one frame of uncompressed blocks (RFC 8878 §3.1.1). Node only has zstd since 22.15, and a certificate barely compresses. */
function zstandardFrame(content: Uint8Array): Uint8Array {
  // Single segment, content size in four bytes: no window and no checksum.
  const header = Buffer.from([0x28, 0xb5, 0x2f, 0xfd, 0xa0, 0, 0, 0, 0]);
  header.writeUInt32LE(content.length, 5);
  const parts: Uint8Array[] = [header];

  for (let from = 0; from === 0 || from < content.length; from += MAX_BLOCK_BYTES) {
    const block = content.subarray(from, from + MAX_BLOCK_BYTES);
    const isLast = from + MAX_BLOCK_BYTES >= content.length;
    const head = Buffer.alloc(3);
    head.writeUIntLE((block.length << 3) | (isLast ? 1 : 0), 0, 3);
    parts.push(head, block);
  }

  return Buffer.concat(parts);
}
