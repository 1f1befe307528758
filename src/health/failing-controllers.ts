/** Tells a controller of Talos that keeps failing from one that fails for a while on every healthy node. */
import type { FailingController, NodeEvidence } from './evidence.ts';
import type { RuleEvidence } from './needs.ts';

const MIN_FAILURES = 5;
/** Talos' back-off fits six or seven attempts into this time. */
const LASTING_MS = 10_000;
/** While a node boots, controllers fail until links, volumes, etcd and Kubernetes are there. */
const LASTING_IN_BOOT_MS = 3 * 60_000;

/** The errors of a call to something that starts late, or restarts with a change: the API server, the kubelet, etcd or the network. */
const OF_OTHERS =
  /connection re(fused|set)|timeout|timed out|deadline exceeded|\bEOF\b|no route to host|network is (unreachable|down)|no such host|Authorization error|Unauthorized|forbidden|nodes? .* not found|etcdserver|apiserver not ready|unable to handle|could not find the requested|tls: |x509: /i;

/** A controller that waits for its next attempt has not seen a later config, which may have cured it. */
function goesOn(
  { lastAt, retriedAt, attemptMs }: FailingController,
  node: NodeEvidence,
  { at }: Pick<RuleEvidence, 'at'>,
): boolean {
  // The log is read to the second.
  if (lastAt + 1_000 <= (node.config?.changedAt ?? 0)) return false;
  return retriedAt === undefined || (node.now ?? at) - retriedAt <= 2 * attemptMs;
}

/** True if the error says that something else is not there. */
export function waitsForOthers({ error }: FailingController): boolean {
  return OF_OTHERS.test(error);
}

function isJudgedSoon(controller: FailingController, { facts }: NodeEvidence): boolean {
  return facts.stage?.stage === 'running' && !waitsForOthers(controller);
}

export function lastingFailures(node: NodeEvidence, evidence: Pick<RuleEvidence, 'at'>): readonly FailingController[] {
  return (node.controllers ?? []).filter(
    (one) =>
      goesOn(one, node, evidence) &&
      one.failures >= MIN_FAILURES &&
      one.lastAt - one.firstAt >= (isJudgedSoon(one, node) ? LASTING_MS : LASTING_IN_BOOT_MS),
  );
}

/** True if a controller has just begun to fail, so that a few more seconds show whether that lasts. */
export function hasUndecidedFailure(evidence: Pick<RuleEvidence, 'at' | 'nodes'>): boolean {
  return evidence.nodes.some((node) =>
    (node.controllers ?? []).some(
      (one) =>
        isJudgedSoon(one, node) &&
        goesOn(one, node, evidence) &&
        Math.abs(evidence.at - one.firstAt) < 3 * LASTING_MS &&
        !lastingFailures(node, evidence).includes(one),
    ),
  );
}

export function failureText({ name, failures, error }: FailingController): string {
  return `${name} has failed ${failures} times in a row: ${error}`;
}
