/**
 * Pending RFC 8628 device flow requests. Each has a long code that only the machine knows and a short one shown on its console. They are not
 * persisted, since Talos restarts the flow by itself.
 */
import type { Random } from '../../base/system.ts';
import { isSameMachine, type RequestingMachine } from './machine.ts';

export interface DeviceRequest {
  readonly deviceCode: string;
  readonly userCode: string;
  readonly machine: RequestingMachine;
  readonly expiresAt: number;
  /** The decision of the person who typed the code. */
  verdict?: 'config' | 'maintenance';
  /** The last reported reason why the machine is waiting. */
  reportedReason?: string;
}

/** A request expires after half an hour, as in the example in RFC 8628. Talos then shows a new code. */
export const REQUEST_LIFETIME_MS = 30 * 60_000;
/** The limit on pending requests. It exceeds the number of machines that would boot at once, so any excess is noise or an attack. */
const MAX_OPEN_REQUESTS = 1_024;

/** The alphabet for user codes. It has no vowels, so that codes cannot spell words (RFC 8628 §6.1). */
const LETTERS = 'BCDFGHJKLMNPQRSTVWXZ';

export class DeviceRequests {
  readonly #open = new Map<string, DeviceRequest>();
  readonly #random: Random;

  constructor(random: Random) {
    this.#random = random;
  }

  /** Opens a request, replacing any earlier one from the same machine. Undefined if too many are open. */
  begin(machine: RequestingMachine, now: number): DeviceRequest | undefined {
    for (const request of this.#open.values())
      if (request.expiresAt <= now || isSameMachine(request.machine, machine)) this.#open.delete(request.deviceCode);
    if (this.#open.size >= MAX_OPEN_REQUESTS) return undefined;

    const request: DeviceRequest = {
      deviceCode: secretText(this.#random),
      userCode: this.#newUserCode(),
      machine,
      expiresAt: now + REQUEST_LIFETIME_MS,
    };
    this.#open.set(request.deviceCode, request);

    return request;
  }

  find(deviceCode: string, now: number): DeviceRequest | undefined {
    const request = this.#open.get(deviceCode);
    return request !== undefined && request.expiresAt > now ? request : undefined;
  }

  /** Matches the code case-insensitively, with or without the hyphen. */
  findByUserCode(text: string, now: number): DeviceRequest | undefined {
    const wanted = plainCode(text);
    return [...this.#open.values()].find(
      ({ userCode, expiresAt }) => plainCode(userCode) === wanted && expiresAt > now,
    );
  }

  /** Invalidates the request's codes. */
  end({ deviceCode }: DeviceRequest): void {
    this.#open.delete(deviceCode);
  }

  #newUserCode(): string {
    for (;;) {
      const letters = Array.from({ length: 8 }, () => letter(this.#random)).join('');
      const code = `${letters.slice(0, 4)}-${letters.slice(4)}`;
      if (![...this.#open.values()].some(({ userCode }) => userCode === code)) return code;
    }
  }
}

/** 256 random bits, encoded to be safe in a header or form. */
export function secretText(random: Random): string {
  return Buffer.from(random.bytes(32)).toString('base64url');
}

export function looksLikeUserCode(text: string): boolean {
  return plainCode(text).length === 8 && [...plainCode(text)].every((character) => LETTERS.includes(character));
}

function plainCode(text: string): string {
  return text.toUpperCase().replaceAll(/[\s-]/g, '');
}

/** Picks a uniformly random letter. Bytes of 240 and above are redrawn to avoid modulo bias. */
function letter(random: Random): string {
  for (;;) {
    const [byte = 255] = random.bytes(1);
    if (byte < 240) return LETTERS.charAt(byte % LETTERS.length);
  }
}
