import { askNode, untilStopped } from '../cluster/ask-node.ts';
import { readHistory } from '../cluster/stream-history.ts';
import type { IchorContext } from '../context.ts';
import { printJsonLine, printMachineText } from '../output.ts';
import type { LogsFlags } from './logs.ts';

export async function runDmesg(this: IchorContext, flags: LogsFlags, node: string): Promise<void> {
  const { follow, tail } = flags;
  await askNode(this, flags, node, async ({ session, clock, watchLog }) => {
    const learn = await watchLog();
    const open = (signal: AbortSignal): AsyncIterable<string> => session.dmesg({ follow }, { signal });
    const { signal } = this;
    const lines = tail === undefined ? open(signal) : readHistory(open, { clock, last: tail, follow, signal });
    const print = async (): Promise<void> => {
      for await (const line of lines) {
        learn(line);
        if (flags.output === 'json') printJsonLine(this, { node, line });
        else printMachineText(this, line);
      }
    };
    await (follow ? untilStopped(this, print) : print());
  });
}
