/** Asks the application again and again while a command runs, and finds the outages. */

export interface Sample {
  readonly time: number;
  readonly isServed: boolean;
}

/**
 * An outage has at least so many failed requests in a row, over at least this time. Busy processors make requests slow but not many. A late
 * proxy, or a restarted kubelet that has yet to probe CoreDNS, makes many fail but not for long.
 */
const OUTAGE = { requests: 4, ms: 30_000 };

/** Describes each outage. Failures before the first answer are not the command's doing. */
export function outagesIn(samples: readonly Sample[]): readonly string[] {
  const gaps: number[][] = [];
  for (const { time, isServed } of samples) {
    if (isServed) gaps.push([]);
    else gaps.at(-1)?.push(time);
  }

  return gaps.flatMap((times) => {
    const [start = 0] = times;
    const ms = (times.at(-1) ?? 0) - start;
    if (times.length < OUTAGE.requests || ms < OUTAGE.ms) return [];
    return `no node served the page for ${Math.round(ms / 1_000)} s from ${new Date(start).toISOString().slice(11, 19)}`;
  });
}

export interface Visitor {
  readonly addresses: readonly string[];
  /** Rejects unless the node at this address serves the page. */
  readonly request: (address: string) => Promise<void>;
  readonly pause: () => Promise<void>;
}

/** Like a load balancer, it stays with a node that answers, and otherwise tries all. It resolves as soon as `ended` does. */
export async function sampleUntil(ended: Promise<unknown>, visitor: Visitor): Promise<readonly Sample[]> {
  const samples: Sample[] = [];
  const over = ended.then(() => 'over' as const);
  const firstOf = (addresses: readonly string[]): Promise<readonly string[]> =>
    Promise.any(addresses.map((address) => visitor.request(address).then(() => [address])));

  for (let serving: readonly string[] = []; ;) {
    const round = firstOf(serving).catch(() => firstOf(visitor.addresses).catch(() => []));
    const answer = await Promise.race([over, round]);
    if (answer === 'over') return samples;
    serving = answer;
    samples.push({ time: Date.now(), isServed: serving.length > 0 });
    if ((await Promise.race([over, visitor.pause()])) === 'over') return samples;
  }
}
