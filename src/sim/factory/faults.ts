/** Faults between a factory and its clients. Tests and `rehearse` add them, and they apply in order. */
import { sleep } from '../../base/system.ts';
import type { Clock } from '../../base/system.ts';

export type FactoryFault =
  /** Responds 200 with a web page instead of the file, as captive portals and proxies do. */
  | { readonly kind: 'web-page' }
  /** Responds 200 with these bytes instead of the file, such as a 9-byte "image". */
  | { readonly kind: 'content'; readonly content: string }
  /** The connection breaks after `afterBytes`. */
  | { readonly kind: 'reset'; readonly afterBytes: number }
  /** The download stalls after `afterBytes`, and the connection stays open. */
  | { readonly kind: 'stall'; readonly afterBytes: number }
  /** One byte of the file is corrupted. */
  | { readonly kind: 'flip'; readonly atByte: number }
  | { readonly kind: 'redirect'; readonly location: string }
  /** The response is delayed by `ms`, as during a slow build. */
  | { readonly kind: 'slow'; readonly ms: number }
  | { readonly kind: 'status'; readonly status: 400 | 401 | 402 | 403 | 404 | 500 | 503; readonly text: string };

export interface PlannedFault {
  /** A substring of the request path; the first matching fault applies. A `.sha256` file is affected only if named explicitly. */
  readonly path: string;
  readonly fault: FactoryFault;
  /** How many requests the fault affects. Defaults to 1. */
  readonly times?: number;
}

export interface FaultPlan {
  add(planned: PlannedFault): void;
  /** Returns the fault for this request, and decrements its remaining count. */
  take(path: string): FactoryFault | undefined;
}

export function createFaultPlan(): FaultPlan {
  const left: { readonly path: string; readonly fault: FactoryFault; times: number }[] = [];
  return {
    add: ({ path, fault, times = 1 }) => void left.push({ path, fault, times }),
    take(path) {
      const found = left.find((planned) => planned.times > 0 && matchesPath(planned.path, path));
      if (found === undefined) return undefined;
      found.times -= 1;
      return found.fault;
    },
  };
}

/** Applies the fault to the normal response. */
export async function applyFault(
  fault: FactoryFault,
  clock: Clock,
  answer: () => Response | Promise<Response>,
): Promise<Response> {
  switch (fault.kind) {
    case 'web-page':
      return new Response('<!doctype html><title>Sign in</title>', { headers: { 'content-type': 'text/html' } });
    case 'content':
      return new Response(fault.content);
    case 'redirect':
      return new Response(null, { status: 302, headers: { location: fault.location } });
    case 'status':
      return new Response(fault.text, { status: fault.status });
    case 'slow':
      await sleep(clock, fault.ms);
      return answer();
    case 'flip':
      return corruptByte(await answer(), fault.atByte);
    case 'reset':
    case 'stall':
      return truncateResponse(await answer(), fault);
  }
}

async function corruptByte(answer: Response, atByte: number): Promise<Response> {
  const content = new Uint8Array(await answer.arrayBuffer());
  content[atByte] = (content[atByte] ?? 0) ^ 1;
  return new Response(content, answer);
}

async function truncateResponse(
  answer: Response,
  { kind, afterBytes }: { readonly kind: 'reset' | 'stall'; readonly afterBytes: number },
): Promise<Response> {
  const content = new Uint8Array(await answer.arrayBuffer());
  const head = content.subarray(0, afterBytes);
  let isSent = false;
  const body = new ReadableStream<Uint8Array>({
    pull(controller) {
      if (!isSent && head.length > 0) {
        isSent = true;
        controller.enqueue(head);
        return undefined;
      }

      if (kind === 'stall') return new Promise(() => undefined);

      controller.error(new Error('connection reset by the simulated factory'));
      return undefined;
    },
  });

  return new Response(body, answer);
}

function matchesPath(planned: string, path: string): boolean {
  return path.includes(planned) && (!path.endsWith('.sha256') || planned.endsWith('.sha256'));
}
