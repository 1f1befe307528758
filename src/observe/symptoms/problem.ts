/** Something that a node itself reports as wrong, and what its readers share. */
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
  /** The service or static pod that it keeps from working. */
  readonly service?: string;
  /** Without the name of the node. The same at each look while the cause lasts. */
  readonly message: string;
  readonly hint: string;
  /** Present if the service crashes because it refuses a setting. A static pod also tells the image that refused it. */
  readonly refused?: RefusedSetting & { readonly image?: string | undefined };
}

export interface ProblemSource {
  readonly session: TalosNodeSession;
  readonly options: CallOptions;
  readonly services: readonly ServiceInfo[];
}

/** Each asks more than the usual resources only where these show a sign of trouble. */
export type ProblemReader = (source: ProblemSource) => Promise<readonly NodeProblem[]>;

/** Empty where the node has no such log. Talos keeps a megabyte of each. */
export async function readLog({ session, options }: ProblemSource, request: LogsRequest): Promise<readonly string[]> {
  const lines: string[] = [];
  try {
    for await (const line of session.logs(request, options)) lines.push(line);
  } catch {
    options.signal?.throwIfAborted();
  }
  return lines;
}

const LONGEST_QUOTE = 240;

/**
 * A node's words on one line, without what changes from try to try: the time and place of a log line, and local ports. Go puts the cause
 * at the end, so a long text loses its beginning.
 */
export function quoted(text: string): string {
  const line = text
    .replace(/^[IWEF]\d{4} [\d:.]+\s+\d+ [^\]]+\] /, '')
    .replaceAll(/"(?:ts|caller)":(?:"[^"]*"|[\d.]+),?/g, '')
    .replaceAll(/\b(read|write) (udp|tcp) \S+?->/g, '$1 $2 ')
    .replaceAll(/\s+/g, ' ')
    .trim();
  return line.length <= LONGEST_QUOTE ? line : `…${line.slice(-LONGEST_QUOTE)}`;
}

/** The content of a string as Go's `%q` and JSON write it. */
export function unescaped(text: string): string {
  return text.replaceAll(/\\(.)/g, (_, sign: string) => (sign === 'n' || sign === 't' ? ' ' : sign));
}

/** Commands in a hint say NODE for the name of the node. */
export function hintFor(node: string, { hint }: Pick<NodeProblem, 'hint'>): string {
  return hint.replaceAll('NODE', shellWord(node));
}
