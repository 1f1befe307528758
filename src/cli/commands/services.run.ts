import { IchorError } from '../../base/errors.ts';
import { readNodeProblems } from '../../observe/symptoms/node-problems.ts';
import { hintFor } from '../../observe/symptoms/problem.ts';
import type { ServiceInfo } from '../../talos-api/port.ts';
import { askNode } from '../cluster/ask-node.ts';
import type { IchorContext } from '../context.ts';
import { printJson, printProse } from '../output.ts';
import { renderTable } from '../terminal/table.ts';
import { renderTime } from '../terminal/time.ts';
import type { ServicesFlags } from './services.ts';

export async function runServices(
  this: IchorContext,
  flags: ServicesFlags,
  node: string,
  service?: string,
): Promise<void> {
  const options = { signal: this.signal };
  const [all, stated] = await askNode(this, flags, node, ({ session }) =>
    // Show the services even if the node's problems cannot be read.
    Promise.all([session.serviceList(options), readNodeProblems(session, options).catch(() => [])]),
  );
  const problems = stated
    .filter((problem) => service === undefined || (problem.service ?? service) === service)
    .map((problem) => ({ ...problem, hint: hintFor(node, problem) }));
  const services = service === undefined ? all : all.filter(({ id }) => id === service);
  const [first] = services;
  if (first === undefined)
    throw new IchorError('not-found', `${node} has no service ${service}`, {
      hint: `It has ${all.map(({ id }) => id).join(', ')}.`,
    });

  if (flags.output === 'json') return printJson(this, { node, services, problems });

  printProse(this, renderServices(services));
  if (service !== undefined) printProse(this, `\n${renderServiceHistory(first)}`);
  for (const { message, hint } of problems) printProse(this, `\n${node}: ${message}\n  hint: ${hint}`);
}

function renderServices(services: readonly ServiceInfo[]): string {
  const rows = services.map(({ id, state, health, message, events }) => {
    const since = events.at(-1)?.atMs;
    return [id, state, health === 'unknown' ? '-' : health, since === undefined ? '-' : renderTime(since), message];
  });
  return renderTable(['SERVICE', 'STATE', 'HEALTH', 'SINCE', 'LAST EVENT'], rows);
}

function renderServiceHistory({ events }: ServiceInfo): string {
  return renderTable(
    ['TIME', 'STATE', 'MESSAGE'],
    events.map(({ atMs, state, message }) => [renderTime(atMs), state, message]),
  );
}
