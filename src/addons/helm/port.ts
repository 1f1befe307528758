/** The interface for running a Helm command: locally, in a pod, or in the simulator. */
import { IchorError } from '../../base/errors.ts';
import type { Fields } from '../../base/record.ts';
import type { KubernetesSession } from '../../kubernetes/port.ts';
import type { ChartSource } from '../recipe.ts';
import { clipText } from '../../base/clip-text.ts';
import { mayNameSecret } from '../../base/secret-guesses.ts';
import { retryDownload } from '../../base/network-policy.ts';
import type { Clock } from '../../base/system.ts';

export interface HelmCommand {
  /** Arguments are visible to other local users, so they contain neither values nor cluster credentials. */
  readonly args: readonly [verb: 'template' | 'show' | 'upgrade' | 'rollback' | 'uninstall', ...string[]];
  /** The chart that the arguments name. Its values go to standard input. */
  readonly source?: ChartSource;
  /** A config file with the chart's login, and the variable that tells Helm its path. */
  readonly login?: { readonly variable: string; readonly text: string };
}

/** Resolves with the standard output. Fails with `not-found` if Helm is not installed. */
export type Helm = (command: HelmCommand, session: KubernetesSession, signal: AbortSignal) => Promise<string>;

/** The time limit for a whole Helm command. Helm's own `--timeout` is shorter, and applies to each hook. */
export const HELM_DEADLINE_MS = 15 * 60_000;

export function changesCluster({ args: [verb] }: HelmCommand): boolean {
  return verb !== 'template' && verb !== 'show';
}

/** A line of shell that makes Helm 4 patch objects as Helm 3 does, so that either can continue the other's release. */
export const CLIENT_SIDE_APPLY_SCRIPT = `[ "$1" != upgrade ] || case "$(helm version --short 2>/dev/null)" in v3.*) ;; *) set -- "$@" --server-side=false ;; esac`;

const API_OUTAGE = /cluster unreachable|etcdserver: |\/apis?\/[^"]*": (?:dial tcp|.*EOF|.*connection (?:reset|lost))/i;

/** Builds the error for a failed Helm command. An API server outage gets the code `unreachable`, so that the step retries. */
export function helmFailure(command: HelmCommand, output: string): IchorError {
  const { args, source } = command;
  const errorText = output.slice(Math.max(output.search(/^Error: /m), 0)).replace(/^Error: /, '');
  const why = clipText(withoutQuotedValues(errorText, source?.values).replaceAll(/\s+/g, ' ').trim(), 1_000);
  const subject = source === undefined ? `the release ${args[1]}` : `the chart ${source.chart}`;
  const message = `helm ${args[0]} of ${subject} failed: ${why}`;
  const code = API_OUTAGE.test(errorText) ? 'unreachable' : 'failed';
  if (args[0] === 'uninstall')
    return new IchorError(code, message, {
      hint: 'Check the Jobs and events in the namespace of the release. Then run the same command again to finish the removal.',
    });

  if (changesCluster(command)) return new IchorError(code, message);

  return new IchorError('failed', message, {
    hint: 'The chart was not applied. Check the version and the values, and whether the repository can be reached. A login goes under `chartLogins`.',
  });
}

/** Helm and the API server quote whole objects and chart values. The redactor knows neither, since they come from no reference. */
function withoutQuotedValues(output: string, values: Fields = {}): string {
  const secrets: string[] = [];
  JSON.stringify(values, (key, value: unknown) => {
    if (typeof value === 'string' && value.length >= 6 && mayNameSecret(key)) secrets.push(value);
    return value;
  });

  return secrets
    .reduce((rest, secret) => rest.replaceAll(secret, '…'), output)
    .replaceAll(/"(?:\{|map\[)(?:[^"\\]|\\.)*"/g, '"…"')
    .replaceAll(/[A-Za-z0-9+/]{60,}=*/g, '…');
}

export function kubeconfigText(cluster: Fields, user: Fields): string {
  const name = 'ichor';
  return JSON.stringify({
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [{ name, cluster }],
    users: [{ name, user }],
    contexts: [{ name, context: { cluster: name, user: name } }],
    'current-context': name,
  });
}

/** Helm's words for a chart or index that it could not download. It has then not touched the release. */
const NOT_DOWNLOADED = /cannot be reached|failed to (?:fetch|download|do request|perform)|\.tgz[^ ]*": /;

/** Repeats a command whose download failed for a transient reason. */
export function withRetriedDownloads<Session>(
  helm: (command: HelmCommand, session: Session, signal: AbortSignal) => Promise<string>,
  clock: Clock,
): typeof helm {
  return (command, session, signal) =>
    retryDownload(
      () => helm(command, session, signal),
      { clock, signal },
      (message) => !changesCluster(command) || NOT_DOWNLOADED.test(message),
    );
}
