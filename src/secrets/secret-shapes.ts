/** Finds keys and tokens that their shape gives away, in any kind of text. */
import { parsePem } from '../pki/pem.ts';
import type { RuleId } from '../reference/rules/rules.ts';

export interface ShapedSecret {
  readonly offset: number;
  readonly rule: RuleId;
  readonly what: string;
}

export interface ShapedText extends ShapedSecret {
  /** The secret, as it is written. */
  readonly text: string;
}

export const BASE64_PEM: RegExp = /LS0tLS1CRUdJTi[A-Za-z0-9+/]{40,}=*/g;

/** The secret is the pattern's group, which ends the match, or else the whole match. A lookbehind would make a search of the history slow. */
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
    pattern: /\b(?:bootstraptoken|token)["']?:[ \t]*["']?([a-z0-9]{6}\.[a-z0-9]{16})\b/g,
  },
  {
    rule: 'plaintext-encryption-secret',
    what: 'the encryption key for Kubernetes Secrets',
    pattern: /(?:secretbox|aescbc)encryptionsecret["']?:[ \t]*["']?([A-Za-z0-9+/]{20,}=*)/gi,
  },
];

/** Every shape has one of these words. Few texts do, and one pass over the history costs a third of a pass for each shape. */
const ANY_SHAPE = /SECRET-KEY-|tskey-|token|encryptionsecret|-----BEGIN|LS0tLS1/i;

export function secretsByShape(text: string): readonly ShapedSecret[] {
  return shapedTextsIn(text).map(({ offset, rule, what }) => ({ offset, rule, what }));
}

/** Like `secretsByShape`, with the values. The result must not reach any output. */
export function shapedTextsIn(text: string): readonly ShapedText[] {
  if (!ANY_SHAPE.test(text)) return [];

  const hits: ShapedText[] = [];

  for (const { rule, what, pattern } of PATTERNS) {
    for (const match of text.matchAll(pattern)) {
      const [whole, secret = whole] = match;
      hits.push({ offset: match.index + whole.length - secret.length, rule, what, text: secret });
    }
  }

  return [...hits, ...keysIn(text)];
}

/** A header without key data, as found in documentation, does not match. The end line is optional, since a part of a key is a leak too. */
const PEM_KEY =
  /-----BEGIN [A-Z0-9 ]*PRIVATE KEY-----(?=[\s\\nr]*[A-Za-z0-9+/]{16})[^-]{0,20000}(?:-----END [A-Z0-9 ]+-----)?/g;

/** Finds private keys as PEM, and as base64-encoded PEM, which Talos and Kubernetes use. */
function keysIn(text: string): readonly ShapedText[] {
  const encoded = [...text.matchAll(BASE64_PEM)].filter(([written]) =>
    parsePem(Buffer.from(written, 'base64').toString('latin1')).some(({ label }) => label.endsWith('PRIVATE KEY')),
  );

  return [...text.matchAll(PEM_KEY), ...encoded].map((match) => ({
    offset: match.index,
    rule: 'plaintext-key',
    what: 'a private key',
    text: match[0],
  }));
}
