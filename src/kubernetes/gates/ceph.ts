/** Judges the status that Rook keeps of a Ceph cluster, by the codes of `ceph health detail`. */
import { map, text } from '../objects.ts';
import type { LiveObject } from '../port.ts';
import type { Verdict } from './storage.ts';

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
export function judgeCeph(cluster: LiveObject, freshSince: number): Verdict | undefined {
  const { name } = cluster.metadata;
  const status = map(cluster, 'status');
  const ceph = map(status, 'ceph');
  const health = text(ceph, 'health');
  const lastChecked = text(ceph, 'lastChecked');

  if (health === undefined) return notReported(name, text(status, 'message'));
  if (Date.parse(lastChecked ?? '') < freshSince) return notReported(name, `${health}, last checked at ${lastChecked}`);

  const checks = Object.keys(map(ceph, 'details')).map((code) => {
    const detail = map(map(ceph, 'details'), code);
    return { code, message: text(detail, 'message') ?? '', severity: text(detail, 'severity') };
  });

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

function notReported(name: string, quote: string | undefined): Verdict {
  return {
    text: `Rook does not report the health of the Ceph cluster ${name}`,
    quotes: quote ? [quote] : [],
    isOutage: false,
  };
}
