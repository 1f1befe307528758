/**
 * Randomness of the simulated world: every value is a hash of the seed and of its purpose, so that the same seed gives the same world,
 * independent of earlier draws.
 */
import { createHash } from 'node:crypto';
import { createMemo } from '../base/once.ts';

export type Seed = string;

/** Memoized, since every response about Nodes and pods needs the same ids. */
const seededValueCache = createMemo<string>(16_384);

function seededBytes(seed: Seed, purpose: string, length: number): Uint8Array {
  const out = new Uint8Array(length);
  for (let offset = 0; offset < length; offset += 32) {
    const block = createHash('sha256').update(`${seed}\n${purpose}\n${offset}`).digest();
    out.set(block.subarray(0, Math.min(32, length - offset)), offset);
  }
  return out;
}

export function seededHex(seed: Seed, purpose: string, length: number): string {
  return seededValueCache(`${seed}\n${purpose}\n${length}`, () =>
    Buffer.from(seededBytes(seed, purpose, length)).toString('hex'),
  );
}

/** A version 4 UUID. */
export function seededUuid(seed: Seed, purpose: string): string {
  const hex = seededHex(seed, purpose, 16);
  const variant = ((Number.parseInt(hex.charAt(16), 16) & 0x3) | 0x8).toString(16);
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-4${hex.slice(13, 16)}-${variant}${hex.slice(17, 20)}-${hex.slice(20)}`;
}
