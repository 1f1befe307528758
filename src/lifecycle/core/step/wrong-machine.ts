/**
 * Words the messages for a different machine at a node's address, whether it is found while planning or while waiting.
 */
import type { IchorErrorCode } from '../../../base/errors.ts';
import { shellWord } from '../../../base/shell-word.ts';
import type { Reached } from '../../../observe/facts/observation.ts';
import { FOREIGN_CERTIFICATE } from '../../../reference/start-over.ts';

export type WrongMachine = Reached & { readonly kind: 'foreign' | 'mistaken' };

export interface WrongMachineMessage {
  readonly rule: 'foreign-node' | 'identity-mismatch';
  readonly message: string;
  readonly hint: string;
  /** The address of a machine that has other secrets. */
  readonly subject?: string;
}

export function wrongMachineMessage(node: string, { kind, address, why }: WrongMachine): WrongMachineMessage {
  return kind === 'foreign'
    ? {
        rule: 'foreign-node',
        subject: address,
        message: `${node}: the machine at ${address} belongs to another cluster: ${why}`,
        hint: `Nothing is sent to this machine. Check the address. ${FOREIGN_CERTIFICATE}`,
      }
    : {
        rule: 'identity-mismatch',
        message: `${node}: a different machine answers at ${address}: ${why}`,
        hint: `Nothing is sent to this machine. If the node keeps its disk and only gets a new mainboard or card, follow \`ichor runbook ${shellWord(node)}\`. If another machine replaces it, switch the old machine off first and wait a minute. Otherwise correct \`mac\`, \`uuid\` or \`serial\`, or specify the right address with \`--at\`.`,
      };
}

/** Fails a step at once if a different machine answers instead of its node. */
export function failOnWrongMachine(
  node: string,
  machine: WrongMachine,
): { readonly kind: 'failed'; readonly code: IchorErrorCode; readonly message: string; readonly hint: string } {
  const { message, hint } = wrongMachineMessage(node, machine);
  return { kind: 'failed', code: 'identity-mismatch', message, hint };
}
