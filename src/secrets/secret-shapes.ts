/** Finds keys and tokens that their shape gives away, in any kind of text. */
import { parsePem } from '../pki/pem.ts';
import type { RuleId } from '../reference/rules/rules.ts';

export interface ShapedSecret {
  readonly offset: number;
  readonly rule: RuleId;
  readonly what: string;
}

const PATTERNS: readonly { readonly rule: RuleId; readonly what: string; readonly pattern: RegExp }[] = [
  { rule: 'plaintext-identity', what: 'an age identity', pattern: /AGE-SECRET-KEY-(?:PQ-)?1[A-Z0-9]{20,}/g },
  {
    rule: 'plaintext-auth-key',
    what: 'a Tailscale key',
    pattern: /\btskey-(?:auth|api|client|scim|webhook)-[A-Za-z0-9]{6,}(?:-[A-Za-z0-9]+)?/g,
  },
  {
    rule: 'plaintext-token',
    what: 'a join token of Talos or Kubernetes',
    pattern: /(?<=\b(?:bootstraptoken|token)["']?:[ \t]*["']?)[a-z0-9]{6}\.[a-z0-9]{16}\b/g,
  },
  {
    rule: 'plaintext-encryption-secret',
    what: 'the encryption key for Kubernetes Secrets',
    pattern: /(?<=(?:secretboxencryptionsecret|aescbcencryptionsecret)["']?:[ \t]*["']?)[A-Za-z0-9+/]{20,}=*/gi,
  },
];

export function secretsByShape(text: string): readonly ShapedSecret[] {
  return [
    ...PATTERNS.flatMap(({ rule, what, pattern }) =>
      [...text.matchAll(pattern)].map((match) => ({ offset: match.index, rule, what })),
    ),
    ...keysIn(text),
  ];
}

/** Finds private keys as PEM, and as base64-encoded PEM, which Talos and Kubernetes use. */
function keysIn(text: string): ShapedSecret[] {
  const hits: ShapedSecret[] = [];
  for (const match of text.matchAll(/-----BEGIN [A-Z0-9 ]*PRIVATE KEY-----/g)) {
    // Ignore a PEM header without key data, as found in documentation.
    const isKey = /^[\s\\nr]*(?:[A-Za-z0-9+/]{16,})/.test(text.slice(match.index + match[0].length));
    if (isKey) hits.push({ offset: match.index, rule: 'plaintext-key', what: 'a private key' });
  }
  for (const match of text.matchAll(/LS0tLS1CRUdJTi[A-Za-z0-9+/]{40,}=*/g)) {
    const blocks = parsePem(Buffer.from(match[0], 'base64').toString('latin1'));
    if (blocks.some((block) => block.label.endsWith('PRIVATE KEY')))
      hits.push({ offset: match.index, rule: 'plaintext-key', what: 'a private key' });
  }
  return hits;
}
