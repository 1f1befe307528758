/**
 * The certificates that a node makes for its own services, with the lifetimes that Talos gives them. Only their dates are real: each is
 * the node's CA with other dates, and no server uses it.
 */
import { parsePem, renderPem } from '../../pki/pem.ts';
import type { RunningView } from './resources/resource.ts';

export const DAY_MS = 86_400_000;
export const YEAR_MS: number = 365 * DAY_MS;

/** A SEQUENCE of two UTCTimes. */
const VALIDITY = Buffer.of(0x30, 0x1e, 0x17, 0x0d);

/** Made at `since`, and again whenever `renewMs` has passed. Empty for a node without a config. */
export function datedCertificate(
  { run, now }: RunningView,
  lifetimeMs: number,
  renewMs = Infinity,
  since = run.startedAt,
): string {
  const der = Buffer.from(parsePem(run.config?.facts.talosCa?.crt ?? '')[0]?.der ?? []);
  const at = der.indexOf(VALIDITY);
  if (at < 0) return '';
  const from = now - ((now - since) % renewMs);
  for (const [offset, time] of [
    [4, from],
    [19, from + lifetimeMs],
  ] as const)
    der.write(new Date(time).toISOString().replaceAll(/\D/g, '').slice(2, 14), at + offset, 'latin1');
  return renderPem('CERTIFICATE', der);
}
