/** Compares the pod probes before and after a run. Pure. */
import { groupBy, nodeNames } from '../../base/node-names.ts';
import type { ProbeResult } from '../object-evidence.ts';

export interface ProbeFault {
  readonly node: string;
  /** `broke`: it worked before the run. `old`: it failed then too. `unknown`: nothing was tested then. */
  readonly history: 'broke' | 'old' | 'unknown';
  /** What pods on the node cannot do: `reach a new Service`. */
  readonly what: string;
}

const TESTS: Readonly<Record<string, string>> = {
  pod: 'reach a pod on',
  large: 'get a large response from a pod on',
  service: 'reach a new Service',
  api: 'reach the Kubernetes API',
  dns: 'resolve the names of Services',
  upstream: 'resolve external names',
};

/** A test runs only after this one has passed. */
const PREREQUISITES: Readonly<Record<string, string>> = { large: 'pod', upstream: 'dns' };
/** These tests end at a pod on any node, so they pass or fail by chance while a path between two nodes is broken. */
const BALANCED = new Set(['service', 'dns', 'upstream']);

export function probeFaults(before: readonly ProbeResult[], after: readonly ProbeResult[]): readonly ProbeFault[] {
  const tested = before.filter((result) => result.kind === 'tested');
  return after.flatMap((result): readonly ProbeFault[] => {
    const { node } = result;
    if (result.kind === 'tested')
      return result.failed.map((test) => ({ node, history: historyOf(test, node, before), what: describe(test) }));
    // A refused pod or a missing image says nothing about the network, but a node that no longer starts pods does.
    const hasStopped = result.kind === 'stuck' && tested.some((earlier) => earlier.node === node);
    return hasStopped ? [{ node, history: 'broke', what: `start (${result.why})` }] : [];
  });
}

function historyOf(test: string, node: string, all: readonly ProbeResult[]): ProbeFault['history'] {
  const before = all.filter((result) => result.kind === 'tested');
  if (before.length === 0) return 'unknown';

  const [kind = '', peer] = test.split(':');
  const own = before.find((earlier) => earlier.node === node);
  const kindsOf = (tests: readonly string[]) => tests.map((one) => one.split(':')[0]);
  const everywhere = before.flatMap(({ failed }) => failed);
  if (BALANCED.has(kind) && kindsOf(everywhere).includes('pod')) return 'old';

  // A new or renamed node, or a path that was not sampled, must do what all others did.
  const wasTested = own !== undefined && (peer === undefined || own.peers.includes(peer));
  const failures = kindsOf(wasTested ? own.failed.filter((one) => one.split(':')[1] === peer) : everywhere);
  if (failures.includes(kind) || failures.includes(PREREQUISITES[kind])) return 'old';

  // A node that could not pull the image may have had this fault all along.
  return all.some((one) => one.kind === 'untested' && [node, peer].includes(one.node)) ? 'unknown' : 'broke';
}

function describe(test: string): string {
  const [kind = '', ...peer] = test.split(':');
  return [TESTS[kind] ?? kind, ...peer].join(' ');
}

const MAX_FAULTS = 3;

export function faultsText(faults: readonly Pick<ProbeFault, 'node' | 'what'>[]): string {
  const texts = [...groupBy(faults, ({ what }) => what)].map(
    ([what, alike]) => `pods on ${nodeNames(alike.map(({ node }) => node))} cannot ${what}`,
  );
  const more = texts.length > MAX_FAULTS ? ` (and ${texts.length - MAX_FAULTS} more)` : '';
  return `${texts.slice(0, MAX_FAULTS).join('; ')}${more}`;
}
