import { askNode, untilStopped } from '../cluster/ask-node.ts';
import { readHistory } from '../cluster/stream-history.ts';
import type { IchorContext } from '../context.ts';
import { printJsonLine, printMachineText, say } from '../output.ts';
import { eventTime, renderEvent } from '../terminal/node-events.ts';
import type { LogsFlags } from './logs.ts';

export async function runEvents(this: IchorContext, flags: LogsFlags, node: string): Promise<void> {
  const { follow, tail = -1 } = flags;
  await askNode(this, flags, node, async ({ session, clock, watchLog }) => {
    const learn = await watchLog();
    const events = readHistory((signal) => session.events({ tailEvents: tail }, { signal }), {
      clock,
      follow,
      signal: this.signal,
    });
    const print = async (): Promise<void> => {
      for await (const event of events) {
        if (event.payload.kind === 'hello') continue;

        const { id, actorId, payload } = event;
        const at = eventTime(id);
        learn(renderEvent(event));

        if (flags.output === 'json')
          printJsonLine(this, { node, id, ...(at === undefined ? {} : { at }), actorId, ...payload });
        else printMachineText(this, renderEvent(event));
      }
      if (follow)
        say(
          this,
          `${node} has ended the stream, because it is shutting down. Run the command again when the node is back.`,
        );
    };
    await (follow ? untilStopped(this, print) : print());
  });
}
