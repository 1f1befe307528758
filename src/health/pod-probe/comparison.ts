/** Compares the pod probes before and after a run. Pure. */
import { isDeepStrictEqual } from 'node:util';
import { groupBy, nodeNames } from '../../base/node-names.ts';
import type { ProbeResult } from '../object-evidence.ts';
import { condenseMessage } from '../../observe/symptoms/problem.ts';

export interface ProbeFault {
  readonly node: string;
  /** `broke`: it worked before the run. `old`: it failed then too. `unknown`: nothing was tested then. */
  readonly history: 'broke' | 'old' | 'unknown';
  /** As in a result's `failed`, or `start`. */
  readonly test: string;
  /** The error, if the test has one. */
  readonly why?: string;
  /** What pods on the node cannot do: `reach a new Service`. */
  readonly what: string;
}

const TESTS: Readonly<Record<string, string>> = {
  pod: 'reach a pod on',
  large: 'get a large response from a pod on',
  service: 'reach a new Service',
  api: 'reach the Kubernetes API',
  dns: 'resolve the names of Services',
  address: "resolve a Service's name to the right address",
  upstream: 'resolve external names',
  outside: 'reach a host outside the cluster',
  schedule: 'be scheduled',
  log: 'have their logs read',
  pull: 'get images from',
};

/** A test shows something only if these have passed. A wildcard record is seen only through the upstream resolver. */
const PREREQUISITES: Readonly<Record<string, readonly string[]>> = {
  large: ['pod'],
  upstream: ['dns'],
  address: ['dns', 'upstream'],
};
/** These tests end at a pod on any node, so they pass or fail by chance while a path between two nodes is broken. */
const BALANCED = new Set(['service', 'dns', 'upstream', 'address']);

export function probeFaults(before: readonly ProbeResult[], after: readonly ProbeResult[]): readonly ProbeFault[] {
  const tested = before.filter((result) => result.kind === 'tested');
  return after.flatMap((result): readonly ProbeFault[] => {
    const { node } = result;
    if (result.kind === 'tested')
      return result.failed
        .filter((test) => test !== 'outside' || hasLostOutside(result, tested))
        .map((test) => ({
          node,
          test,
          history: historyOf(test, node, before),
          what: describeTest(test),
          why: result.errors?.[test],
        }));

    // A node that ran the test before has failed, whatever keeps it from that now.
    const hasStopped = result.open === undefined && tested.some((earlier) => earlier.node === node);
    return hasStopped ? [{ node, test: 'start', history: 'broke', what: 'start', why: result.why }] : [];
  });
}

type Tested = Extract<ProbeResult, { kind: 'tested' }>;

/** Pods may be kept from the name servers on purpose. So this test fails only on a node whose pods have reached the same servers before. */
function hasLostOutside({ node, nameServers }: Tested, before: readonly Tested[]): boolean {
  return before.some(
    (earlier) =>
      earlier.node === node &&
      isDeepStrictEqual(earlier.nameServers, nameServers) &&
      !earlier.failed.includes('outside'),
  );
}

function historyOf(test: string, node: string, all: readonly ProbeResult[]): ProbeFault['history'] {
  const before = all.filter((result) => result.kind === 'tested');
  if (before.length === 0) return 'unknown';

  const [kind = '', peer] = test.split(':');
  const own = before.find((earlier) => earlier.node === node);
  if (kind === 'pull') return own?.pulled?.includes(test.slice('pull:'.length)) === true ? 'broke' : 'old';

  const kindsOf = (tests: readonly string[]) => tests.map((one) => one.split(':')[0]);
  const everywhere = before.flatMap(({ failed }) => failed);
  if (BALANCED.has(kind) && kindsOf(everywhere).includes('pod')) return 'old';

  // A new or renamed node, or a path that was not sampled, must do what all others did.
  const wasTested = own !== undefined && (peer === undefined || own.peers.includes(peer));
  const failures = kindsOf(wasTested ? own.failed.filter((one) => one.split(':')[1] === peer) : everywhere);
  if ([kind, ...(PREREQUISITES[kind] ?? [])].some((name) => failures.includes(name))) return 'old';

  // A node that could not pull the image may have had this fault all along.
  return all.some((one) => one.kind === 'untested' && [node, peer].includes(one.node)) ? 'unknown' : 'broke';
}

/** True for a test of the pod network, of Services or of DNS. These depend on other nodes too. */
export function isTrafficTest(test: string): boolean {
  return !['start', 'schedule', 'log', 'pull'].includes(test.split(':')[0] ?? '');
}

/** True for a test between two pods. */
export function isPathTest(test: string): boolean {
  return ['pod', 'large'].includes(test.split(':')[0] ?? '');
}

/** Says what pods cannot do if this test fails. */
export function describeTest(test: string): string {
  const [kind = '', ...peer] = test.split(':');
  return [TESTS[kind] ?? kind, peer.join(':')].join(' ').trim();
}

const MAX_FAULTS = 3;

export function faultsText(faults: readonly Pick<ProbeFault, 'node' | 'what' | 'why'>[]): string {
  const texts = [...groupBy(faults, ({ what }) => what)].map(
    ([what, alike]) =>
      `pods on ${nodeNames(alike.map(({ node }) => node))} cannot ${what}${alike[0].why === undefined ? '' : ` (${condenseMessage(withoutImageNames(alike[0].why))})`}`,
  );
  const more = texts.length > MAX_FAULTS ? ` (and ${texts.length - MAX_FAULTS} more)` : '';
  return `${texts.slice(0, MAX_FAULTS).join('; ')}${more}`;
}

/** containerd repeats the image and its digest at each level of an error, and gives the cause last. The sentence already has the registry. */
function withoutImageNames(error: string): string {
  return error
    .replace(/^.*failed to (?:pull and unpack image|resolve reference) "[^"]*": /s, '')
    .replace(/^.*unexpected status from \w+ request to (https?:\/\/[^/\s]+)\S*: (\d{3}.*)$/s, '$2 from $1');
}
