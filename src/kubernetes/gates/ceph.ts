/** Judges the status that Rook keeps of a Ceph cluster, by the codes of `ceph health detail`. */
import type { Verdict } from './storage.ts';
import type { ObjectOf } from '../kinds/kind.ts';
import type { CEPH_CLUSTERS } from '../kinds/replicated-storage.ts';

/** Codes that forbid taking another host down. Others, such as a recent crash, can remain for weeks. */
const AT_RISK =
  /^(PG_|OSD_|OSDMAP_FLAGS|MON_DOWN|OBJECT_|MDS_ALL_DOWN|MDS_DEGRADED|POOL_FULL|SLOW_OPS|MGR_DOWN|FS_DEGRADED)/;

/** Codes that do not affect redundancy. */
const HARMLESS = /^(PG_NOT_(DEEP_)?SCRUBBED|OSD_SLOW_PING)/;
const ONLY_SCRUB_FLAGS = /^(no(deep-)?scrub,?)+ flag\(s\) set$/;

/**
 * Codes under which clients' reads or writes block, although Ceph may only warn. Rook reports a Ceph that does not answer with the code `error`
 * (rook pkg/operator/ceph/cluster/cephstatus.go).
 */
const OUTAGE = /^(PG_AVAILABILITY|OSD_FULL|POOL_FULL|OBJECT_UNFOUND|MDS_ALL_DOWN|error)$/;
const BLOCKING_FLAG = /\b(pauserd|pausewr|full)\b/;

/** Rook's operator writes the status once a minute, so it freezes while that operator is down. */
export const MAX_STATUS_AGE_MS: number = 10 * 60_000;

/** A status from before `freshSince` counts as not reported. */
export function judgeCeph(
  { metadata: { name }, status }: ObjectOf<typeof CEPH_CLUSTERS>,
  freshSince: number,
): Verdict | undefined {
  const { health, lastChecked, details } = status.ceph;
  if (health === undefined) return notReported(name, status.message);
  if (Date.parse(lastChecked) < freshSince) return notReported(name, `${health}, last checked at ${lastChecked}`);

  const checks = Object.entries(details).map(([code, detail]) => ({ code, ...detail }));
  const risks = checks.filter(isRisk);
  if (health === 'HEALTH_OK' || (health === 'HEALTH_WARN' && risks.length === 0)) return undefined;

  const outages = checks.filter(isOutage);
  const errors = health === 'HEALTH_ERR' ? checks.filter(({ severity }) => severity !== 'HEALTH_WARN') : [];

  return {
    text: `the Ceph cluster ${name} reports ${[health, ...risks.map(({ code }) => code)].join(' ')}`,
    quotes: [...new Set([...outages, ...errors, ...risks])].map(({ message }) => message).filter(Boolean),
    isOutage: outages.length > 0,
    isOtherError: health === 'HEALTH_ERR' && outages.length === 0 ? true : undefined,
  };
}

interface Check {
  readonly code: string;
  readonly message: string;
}

function isRisk({ code, message }: Check): boolean {
  if (code === 'OSDMAP_FLAGS' && ONLY_SCRUB_FLAGS.test(message)) return false;

  return AT_RISK.test(code) && !HARMLESS.test(code);
}

function isOutage({ code, message }: Check): boolean {
  return OUTAGE.test(code) || (code === 'OSDMAP_FLAGS' && BLOCKING_FLAG.test(message));
}

function notReported(name: string, quote: string): Verdict {
  return {
    text: `Rook does not report the health of the Ceph cluster ${name}`,
    quotes: quote ? [quote] : [],
    isOutage: false,
  };
}
