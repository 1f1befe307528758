/** The interactive commands of `ichor serve config` and `ichor serve netboot`. */
import { createInterface } from 'node:readline';
import { nodesToArm } from '../../app/netboot/arming.ts';
import type { ClusterSource } from '../../app/netboot/host.ts';
import type { RunningNetboot } from '../../app/netboot/netboot.ts';
import { IchorError, messageOf } from '../../base/errors.ts';
import { wallClock } from '../../base/system.ts';
import type { ConfigServer } from '../../netboot/http/config-server.ts';
import type { IchorContext } from '../context.ts';
import { say } from '../output.ts';
import { renderBoots } from '../terminal/boots.ts';
import { parseConfigCommand } from '../terminal/config-commands.ts';
import { selectNodes } from '../../app/project/cluster-file.ts';

/** Executes an input line, and returns the reply to print, if any. */
type CommandHandler = (line: string) => Promise<string | undefined>;

/** Reads commands until stopped. They run in order, so `boot` can cancel a `reinstall` that is still being checked. */
export function listenToTerminal(context: IchorContext, handleCommand: CommandHandler): void {
  const lines = createInterface({ input: process.stdin });
  let previous: Promise<unknown> = Promise.resolve();
  lines.on('line', (line) => {
    if (line.trim() === '') return;
    previous = previous
      .then(() => handleCommand(line))
      .catch(
        (reason: unknown) =>
          `error: ${messageOf(reason)}${reason instanceof IchorError && reason.hint !== undefined ? `\n  hint: ${reason.hint}` : ''}`,
      )
      .then((answer) => answer === undefined || say(context, answer));
  });
  if (context.signal.aborted) lines.close();
  else context.signal.addEventListener('abort', () => lines.close(), { once: true });
}

export function configCommandHandler(server: ConfigServer, source: ClusterSource, armMs: number): CommandHandler {
  return async (line) => {
    const order = parseConfigCommand(line);
    switch (order.kind) {
      case 'approve':
        return server.approve(order.code, order.verdict)
          ? 'Approved: the machine asks again within seconds.'
          : 'No waiting machine shows this code. Codes change after half an hour.';
      case 'arm': {
        const { cluster } = await source.read();
        if (cluster === undefined) return `${source.file} has errors: nothing was armed`;
        for (const name of nodesToArm(selectNodes(cluster, order.nodes))) await server.arm(name, armMs);
        return undefined;
      }
      case 'unclear':
        return 'Type a code from a machine’s console, `maintenance CODE`, or `arm NAME…`.';
    }
  };
}

export function bootCommandHandler(netboot: RunningNetboot, source: ClusterSource, armMs: number): CommandHandler {
  const { orders, configServer } = netboot;
  return async (line) => {
    const [word = '', ...names] = line.trim().split(/[\s,]+/);
    if (word === 'machines' && names.length === 0)
      return renderBoots(netboot.timelines(), wallClock.now()) ?? 'No machine has asked for anything yet.';

    if (names.length > 0 && ['boot', 'reinstall', 'arm'].includes(word)) {
      const nodes = selectNodes(netboot.cluster(), names);
      if (word === 'boot' || word === 'reinstall') {
        await orders[word](nodes);
        return nodes.map(({ name }) => CONFIRMATIONS[word](name)).join('\n');
      }
      orders.refuseInstalled(nodes);
    }

    if (configServer !== undefined) return configCommandHandler(configServer, source, armMs)(line);

    return 'Type `machines` for a list, `boot NAME…` to have installed nodes boot from the network once more, or `reinstall NAME…`.';
  };
}

const CONFIRMATIONS = {
  boot: (name: string) => `${name}: will boot Talos from the network at its next start. Nothing on its disk changes.`,
  reinstall: (name: string) =>
    `${name}: its next network boot will wipe the system disk and reinstall Talos. Restart the machine, and choose network boot in its firmware. \`boot ${name}\` cancels the wipe.`,
};
