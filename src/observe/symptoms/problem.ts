/** The type of a problem that a node reports, and helpers for its readers. */
import { replaceQuotedSecrets } from '../../base/secret-guesses.ts';
import { shellWord } from '../../base/shell-word.ts';
import type { CallOptions, LogsRequest, ServiceInfo, TalosNodeSession } from '../../talos-api/port.ts';
import type { RefusedSetting } from './refused-setting.ts';

export interface NodeProblem {
  readonly kind:
    | 'volume'
    | 'time'
    | 'pull'
    | 'crash'
    | 'service-failed'
    | 'etcd-majority'
    | 'etcd-alarm'
    | 'diagnostic'
    | 'label';
  /** The affected service or static pod. */
  readonly service?: string;
  /** The name of the etcd alarm, or the id of Talos' diagnostic. */
  readonly id?: string;
  /** Omits the node's name, and stays the same between polls while the cause lasts. */
  readonly message: string;
  readonly hint: string;
  /** Present if the service crashes because it refuses a setting. For a static pod it includes the image. */
  readonly refused?: RefusedSetting & { readonly image?: string };
  /** The component has ended only because it lost its API server. */
  readonly isHandover?: true;
  /** The node's present config still has the refused setting. A node reports a crash for a while after its config is corrected. */
  readonly isStillSet?: true;
}

export interface ProblemSource {
  readonly session: TalosNodeSession;
  readonly options: CallOptions;
  readonly services: readonly ServiceInfo[];
}

/** A reader makes extra requests only if the usual resources indicate trouble. */
export type ProblemReader = (source: ProblemSource) => Promise<readonly NodeProblem[]>;

/** Reads one of the node's logs, of which Talos keeps a megabyte each. Empty if the node has no such log. */
export async function readLog({ session, options }: ProblemSource, request: LogsRequest): Promise<readonly string[]> {
  const lines: string[] = [];
  try {
    for await (const line of session.logs(request, options)) lines.push(line);
  } catch {
    options.signal?.throwIfAborted();
  }

  return lines;
}

const MAX_QUOTE_LENGTH = 240;

/**
 * Reduces a node's message to one stable line, without timestamps, source locations and local ports. Long text is cut at the start, since Go
 * puts the cause at the end.
 */
export function condenseMessage(text: string): string {
  const line = text
    .replace(/^[IWEF]\d{4} [\d:.]+\s+\d+ [^\]]+\] /, '')
    .replace(/^"command failed" err="(.*)"\s*$/s, (_, error: string) => removeEscapes(error))
    .replace(/^\{.*"msg":"command failed","err":"((?:[^"\\]|\\.)*).*$/s, (_, error: string) => removeEscapes(error))
    .replaceAll(/"(?:ts|caller)":(?:"[^"]*"|[\d.]+),?/g, '')
    .replaceAll(/\b(read|write) (udp|tcp) \S+?->/g, '$1 $2 ')
    .replaceAll(/\s+/g, ' ')
    .trim();
  if (line.length <= MAX_QUOTE_LENGTH) return line;

  // The cut may remove the words by which the redactor would recognise a secret.
  const cause = replaceQuotedSecrets(causeInJson(line), '(secret)');
  return cause.length <= MAX_QUOTE_LENGTH ? cause : `…${cause.slice(-MAX_QUOTE_LENGTH)}`;
}

/** A JSON log line ends with its stack trace, and has the cause in two fields. The line may be cut off. Other text is returned unchanged. */
function causeInJson(line: string): string {
  const [, message] = /"msg":"((?:[^"\\]|\\.)*)"/.exec(line) ?? [];
  const [, error] = /"err(?:or)?":"((?:[^"\\]|\\.)*)/.exec(line) ?? [];
  if (message === undefined || error === undefined) return line.replace(/,"stacktrace":".*/, '}');
  return removeEscapes(`${message}: ${error}`);
}

/** Removes the escapes of Go's `%q` and of JSON. */
export function removeEscapes(text: string): string {
  return text.replaceAll(/\\(.)/g, (_, character: string) =>
    character === 'n' || character === 't' ? ' ' : character,
  );
}

/** Replaces the placeholder NODE in a hint with the node's name. */
export function hintFor(node: string, { hint }: Pick<NodeProblem, 'hint'>): string {
  return hint.replaceAll('NODE', shellWord(node));
}

/** How the message of a crash loop begins. */
export function crashLoopText(service: string): string {
  return `${service} keeps crashing`;
}
