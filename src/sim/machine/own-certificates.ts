/**
 * A node's service certificates, with Talos' lifetimes. Only the dates are realistic: each is a copy of the node's CA with patched dates, and
 * no server uses it.
 */
import { parsePem, renderPem } from '../../pki/pem.ts';
import type { RunningView } from './resources/resource.ts';

export const DAY_MS = 86_400_000;
export const YEAR_MS: number = 365 * DAY_MS;

/** The DER bytes that start a certificate's validity period, an ASN.1 SEQUENCE of two UTCTimes. */
const VALIDITY = Buffer.of(0x30, 0x1e, 0x17, 0x0d);

/** A certificate issued at `since` and renewed every `renewMs`. Empty for a node without a config. */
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
