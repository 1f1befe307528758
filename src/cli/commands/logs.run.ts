import { askNode, untilStopped } from '../cluster/ask-node.ts';
import { findLog, listLogs, type NodeLogs } from '../../app/nodes/find-log.ts';
import type { IchorContext } from '../context.ts';
import { printJson, printJsonLine, printMachineText, printProse } from '../output.ts';
import { renderTable } from '../terminal/table.ts';
import type { LogsFlags } from './logs.ts';

export async function runLogs(this: IchorContext, flags: LogsFlags, node: string, name?: string): Promise<void> {
  await askNode(this, flags, node, async ({ session, watchLog }) => {
    const logs = await listLogs(session, node, this.signal);
    if (name === undefined) return printLogs(this, flags, logs);

    const request = {
      ...findLog(logs, name),
      follow: flags.follow,
      tailLines: flags.tail,
    };
    const learn = await watchLog();
    const print = async (): Promise<void> => {
      for await (const line of session.logs(request, { signal: this.signal })) {
        learn(line);
        if (flags.output === 'json') printJsonLine(this, { node, log: name, line });
        else printMachineText(this, line);
      }
    };
    await (flags.follow ? untilStopped(this, print) : print());
  });
}

function printLogs(context: IchorContext, { output }: LogsFlags, { node, ids, containers }: NodeLogs): void {
  if (output === 'json') return printJson(context, { node, services: ids, containers });
  const rows = [
    ...ids.map((id) => [id, 'Talos', '']),
    ...containers.map(({ name, pod, isRunning }) => [name, pod, isRunning ? 'running' : 'ended']),
  ];
  printProse(context, renderTable(['NAME', 'OF', 'STATE'], rows));
}
