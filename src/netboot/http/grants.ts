/** Stores grants. A grant lets the machine that holds its token download one config, once. */
import type { Random } from '../../base/system.ts';
import { isSameMachine, type RequestingMachine } from './machine.ts';
import { secretText } from './requests.ts';

export interface Grant {
  readonly machine: RequestingMachine;
  readonly config: string;
  /** The node whose config is granted. Absent if the machine only gets the document that puts it in maintenance mode. */
  readonly node?: string;
  /** How the grant was approved: `window` if the node was armed, `code` if a person typed the code that the machine shows. */
  readonly by: 'window' | 'code';
}

/** How long an unused grant stays valid. Machines normally use it at once, and request a new one if it has expired. */
const LIFETIME_MS = 5 * 60_000;

export class Grants {
  readonly #grantsByToken = new Map<string, Grant & { readonly expiresAt: number }>();
  readonly #random: Random;

  constructor(random: Random) {
    this.#random = random;
  }

  /** Returns the token. An earlier token of the same machine becomes invalid. */
  issueToken(grant: Grant, now: number): string {
    for (const [token, { expiresAt, machine }] of this.#grantsByToken)
      if (expiresAt <= now || isSameMachine(machine, grant.machine)) this.#grantsByToken.delete(token);
    const token = secretText(this.#random);
    this.putBack(token, grant, now);
    return token;
  }

  /** Removes and returns the grant, so that the token works only once. */
  take(token: string, now: number): Grant | undefined {
    const grant = this.#grantsByToken.get(token);
    this.#grantsByToken.delete(token);
    return grant !== undefined && grant.expiresAt > now ? grant : undefined;
  }

  /** Restores a grant that was taken but could not be used. */
  putBack(token: string, grant: Grant, now: number): void {
    this.#grantsByToken.set(token, { ...grant, expiresAt: now + LIFETIME_MS });
  }
}
