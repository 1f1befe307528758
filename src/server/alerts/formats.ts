/** Formats alert changes for each kind of webhook. */
import { createHash } from 'node:crypto';
import { nodeNames } from '../../base/node-names.ts';
import { plural } from '../../base/plural.ts';
import { visibleText } from '../../base/visible-text.ts';
import { keyOf, type Alert } from './alert.ts';

export interface Change {
  readonly cluster: string;
  readonly started: readonly Alert[];
  readonly resolved: readonly Alert[];
  /** All firing alerts, including those in `started`. */
  readonly firing: readonly Alert[];
  /** Set after an `--apply` run completes a revision. It is not an alert, so Alertmanager does not receive it. */
  readonly applied?: AppliedRevision;
  /** True if the cluster's file was removed. `resolved` then holds the alerts that were still firing. */
  readonly isRemoved?: boolean;
  /** The wall-clock time, even in a simulation. */
  readonly now: number;
}

export interface AppliedRevision {
  readonly revision: string;
  readonly summary: string;
}

export interface Message {
  readonly body: string;
  readonly headers: Readonly<Record<string, string>>;
}

export const FORMATS = { json, slack, ntfy, alertmanager } satisfies Record<string, (change: Change) => Message>;

export type WebhookKind = keyof typeof FORMATS;

/** Alertmanager expires alerts that are not resent. `VALID_MS` is long enough to survive three lost requests, a restart or a replica failover. */
export const RESEND_MS = 60_000;
const VALID_MS = 5 * RESEND_MS;

/** ntfy turns a message of more than 4,096 bytes into an attachment. */
const TEXT_BYTES = 3_500;
const JSON_TYPE = { 'content-type': 'application/json' };

function json({ cluster, started, resolved, applied, isRemoved, now }: Change): Message {
  const changes = [
    ...started.map((alert) => ({ status: 'firing', alert })),
    ...resolved.map((alert) => ({ status: isRemoved === true ? 'unwatched' : 'resolved', alert })),
  ];

  // The id is stable across retries, so that receivers can detect duplicates.
  const named = changes.map(({ status, alert }) => [status, keyOf(alert), alert.since]);
  const id = createHash('sha256')
    .update(
      JSON.stringify([
        cluster,
        named,
        ...(applied === undefined ? [] : [applied.revision]),
        ...(isRemoved === true ? ['removed'] : []),
      ]),
    )
    .digest('hex')
    .slice(0, 32);
  const alerts = changes.map(({ status, alert }) => ({
    status,
    ...alert,
    difference: undefined,
    since: isoTime(alert.since),
  }));

  return {
    body: JSON.stringify({ v: 1, id, time: isoTime(now), cluster, alerts, applied, removed: isRemoved || undefined }),
    headers: { ...JSON_TYPE, 'idempotency-key': id },
  };
}

/** Slack reads `<…>` as links and mentions. Mattermost and Discord also treat a bare `@here` as a mention; a zero-width space prevents that. */
function slack(all: Change): Message {
  const change = withMergedDrift(all);
  const text = [titleOf(change), ...linesOf(change)]
    .join('\n')
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('>', '&gt;')
    .replaceAll(/(?<!\w)@(?=\w)/g, '@\u200B');

  return { body: JSON.stringify({ text, mrkdwn: false, unfurl_links: false }), headers: JSON_TYPE };
}

function ntfy(all: Change): Message {
  const change = withMergedDrift(all);
  const isCritical = change.started.some(({ severity }) => severity === 'critical');
  const [priority, tags] =
    change.started.length === 0 && change.isRemoved !== true
      ? ['low', 'white_check_mark']
      : isCritical
        ? ['high', 'rotating_light']
        : ['default', 'warning'];
  const title = titleOf(change).replaceAll(/[^ -~]/g, '?');
  const headers = { 'content-type': 'text/plain; charset=utf-8', title, 'x-priority': priority, tags };

  return { body: linesOf(change).join('\n'), headers };
}

function alertmanager({ cluster, firing, resolved, now }: Change): Message {
  const postable = ({ name, node, subject, severity, summary, fix, since }: Alert, endsAt: number) => ({
    labels: { alertname: `Ichor${name}`, cluster, node, subject, severity },
    annotations: { summary, fix },
    startsAt: isoTime(Math.min(since, now)),
    endsAt: isoTime(endsAt),
  });
  const alerts = [...firing.map((one) => postable(one, now + VALID_MS)), ...resolved.map((one) => postable(one, now))];

  return { body: JSON.stringify(alerts), headers: JSON_TYPE };
}

/** Merges drift alerts into one for chat messages. Other receivers get one per node, since they route and silence by `node`. */
function withMergedDrift(change: Change): Change {
  return { ...change, started: mergeDriftAlerts(change.started), resolved: mergeDriftAlerts(change.resolved) };
}

const MAX_DIFFERENCES = 3;

/** One edit of the file makes many nodes drift, but a person needs to hear of it once. */
export function mergeDriftAlerts(alerts: readonly Alert[]): readonly Alert[] {
  const drift = alerts.filter(({ name }) => name === 'Drift');
  if (drift[0] === undefined || drift.length === 1) return alerts;

  const names = [
    nodeNames(drift.flatMap(({ node }) => node ?? [])),
    ...drift.flatMap(({ node }) => (node ? [] : 'the cluster')),
  ];
  const differences = [...new Set(drift.map(({ summary, difference }) => difference ?? summary))];
  const more = differences.length > MAX_DIFFERENCES ? '; and more' : '';
  const summary = `${names.join(' and ')} differ from the file: ${differences.slice(0, MAX_DIFFERENCES).join('; ')}${more}`;

  return [...alerts.filter(({ name }) => name !== 'Drift'), { ...drift[0], node: undefined, summary }];
}

function titleOf({ cluster, started, resolved, applied, isRemoved }: Change): string {
  if (isRemoved === true) return `${visibleText(cluster)}: no longer watched`;
  const startedText =
    started.length === 0 ? [] : `${started.length} new ${plural(started.length, 'problem', 'problems')}`;
  const good = [resolved.length === 0 ? [] : `${resolved.length} resolved`, applied === undefined ? [] : 'applied'];
  return `${visibleText(cluster)}: ${[startedText, ...good].flat().join(', ')}`;
}

/** Lists critical alerts first, since long messages are truncated. */
function linesOf({ started, resolved, applied, isRemoved }: Change): readonly string[] {
  const all = [
    ...(isRemoved === true ? ['The cluster file is gone, so the cluster gets no alerts and no backups.'] : []),
    ...started
      .toSorted((one, other) => one.severity.localeCompare(other.severity))
      .map(({ severity, summary, fix }) => `${severity}: ${summary}${fix === undefined ? '' : ` (${fix})`}`),
    ...resolved.map(({ summary }) => `${isRemoved === true ? 'still open' : 'resolved'}: ${summary}`),
    ...(applied === undefined ? [] : [applied.summary]),
  ].map((line) => visibleText(line.replaceAll('\n', ' ')));
  let bytes = 0;
  const shown = all.filter((line) => (bytes += Buffer.byteLength(line) + 1) <= TEXT_BYTES);

  return shown.length === all.length ? shown : [...shown, `and ${all.length - shown.length} more`];
}

function isoTime(ms: number): string {
  return new Date(ms).toISOString();
}
