/** Formats a fleet summary: one line per cluster, built from the command's JSON output for that cluster. */
import { counted } from '../../base/plural.ts';
import { fieldsOf, listField, textField, type Fields } from '../../base/record.ts';
import { visibleText } from '../../base/visible-text.ts';

interface Outcome {
  readonly exit: number;
  readonly output: Fields;
}

export function renderFleet(rows: readonly { name: string; exit: number; summary: string }[]): string {
  const width = Math.max(...rows.map(({ name }) => name.length));
  const mark = (exit: number): string => (exit === 0 ? '✓' : exit === 2 ? '~' : '✗');
  const lines = rows.map(({ name, exit, summary }) => visibleText(`${mark(exit)} ${name.padEnd(width)}  ${summary}`));

  return [
    ...lines,
    ...(rows.some(({ exit }) => exit !== 0) ? ['--details shows the output for each cluster.'] : []),
  ].join('\n');
}

export function summaryOf(verb: string, { exit, output }: Outcome): string {
  const error = textField(fieldsOf(output['error']), 'message');
  if (error !== undefined) return error;
  if (verb === 'check')
    return (
      findingCountsText(objectListField(output, 'findings')) || (exit === 0 ? 'no errors' : 'a node does not answer')
    );

  if (exit === 5) return 'no node answers';

  return verb === 'status' ? healthSummary(output) : planSummary(exit, fieldsOf(output['plan']));
}

function healthSummary(output: Fields): string {
  const nodes = objectListField(fieldsOf(output['observation']), 'nodes');
  const isReady = (node: Fields): boolean =>
    fieldsOf(fieldsOf(fieldsOf(node['facts'])['kubernetesNode'])['value'])['ready'] === true &&
    fieldsOf(node['reached'])['kind'] === 'secure';
  const ready = `${nodes.filter(isReady).length} of ${nodes.length} nodes ready`;
  const failed = objectListField(output, 'conditions').find(({ state }) => state === 'failed');
  const cause = objectListField(output, 'causes').find(({ severity }) => severity === 'error');
  const why = textField(failed ?? {}, 'message') ?? textField(cause ?? {}, 'summary');

  return why === undefined ? `healthy, ${ready}` : `degraded, ${ready}: ${why}`;
}

function planSummary(exit: number, plan: Fields): string {
  if (exit === 0) return 'nothing to do';

  const error = objectListField(plan, 'findings').find(({ severity }) => severity === 'error');
  if (exit !== 2) return `refused: ${textField(error ?? {}, 'message') ?? 'see the details'}`;

  const changes = [...objectListField(plan, 'steps'), ...objectListField(plan, 'differences')];
  const nodes = new Set(changes.flatMap((change) => textField(change, 'node') ?? []));
  const consents = objectListField(plan, 'consents').filter(({ givenAs }) => givenAs === undefined).length;
  const what = `changes to ${nodes.size === 0 ? 'the cluster' : counted(nodes.size, 'node')}`;

  return consents === 0 ? what : `${what}; ${counted(consents, 'consent')} to give`;
}

function findingCountsText(findings: readonly Fields[]): string {
  const of = (severity: string): readonly string[] => {
    const { length } = findings.filter((finding) => finding['severity'] === severity);
    return length === 0 ? [] : [counted(length, severity)];
  };
  return [...of('error'), ...of('warning')].join(', ');
}

function objectListField(fields: Fields, key: string): readonly Fields[] {
  return listField(fields, key).map(fieldsOf);
}
