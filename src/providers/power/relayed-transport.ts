/** A `PowerTransport` that forwards each call as data to a simulation, in this process or over a socket. */
import * as z from 'zod';
import type { HttpRequest, PowerTransport } from './transport.ts';

export type PowerTransportCall =
  | ({ readonly kind: 'http' } & HttpRequest)
  | { readonly kind: 'run'; readonly command: readonly string[]; readonly env: Readonly<Record<string, string>> }
  | { readonly kind: 'broadcast'; readonly hex: string };

/** Resolves with undefined if no device exists at the call's address. */
export type Relay = (call: PowerTransportCall, signal?: AbortSignal) => Promise<unknown>;

const reply = z.object({ status: z.number(), headers: z.record(z.string(), z.string()), body: z.string() });
const result = z.object({ code: z.number(), stdout: z.string(), stderr: z.string() });

export function createRelayedTransport(relay: Relay): PowerTransport {
  const ask = async (call: PowerTransportCall, signal: AbortSignal): Promise<unknown> => {
    signal.throwIfAborted();
    const answer = await relay(call, signal);
    if (answer === undefined) throw new Error('nothing is there');
    return answer;
  };
  return {
    http: async (request, signal) => reply.parse(await ask({ kind: 'http', ...request }, signal)),
    run: async (command, env, signal) => result.parse(await ask({ kind: 'run', command, env }, signal)),
    broadcast: async (packet) => void (await relay({ kind: 'broadcast', hex: Buffer.from(packet).toString('hex') })),
  };
}
