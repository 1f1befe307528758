import { once } from 'node:events';
import { resolve } from 'node:path';
import { nodesToArm } from '../../app/netboot/arming.ts';
import { chooseInterface } from '../../app/netboot/interface.ts';
import { startNetboot } from '../../app/netboot/netboot.ts';
import { passedSockets } from '../../app/netboot/passed-sockets.ts';
import { standaloneMode } from '../../app/netboot/standalone.ts';
import { wallClock } from '../../base/system.ts';
import { requireClusterAndWarn } from '../cluster-file.ts';
import type { IchorContext } from '../context.ts';
import { openImageFetcher } from '../image-fetcher.ts';
import { listenAddress } from '../listen.ts';
import { printJsonLine, say } from '../output.ts';
import { renderConfigServerEvent } from '../terminal/config-server.ts';
import { renderNetbootSummary, renderNetbootEvent } from '../terminal/netboot.ts';
import { requireNetworkNamespace } from '../world.ts';
import { openServerHost } from './serve-host.ts';
import { HTTP_PORT, printRecipe } from './serve-netboot-recipe.run.ts';
import { bootCommandHandler, listenToTerminal } from './serve-commands.ts';
import type { ServeNetbootFlags } from './serve.ts';
import { selectNodes } from '../../app/project/cluster-file.ts';

export async function runServeNetboot(this: IchorContext, flags: ServeNetbootFlags): Promise<void> {
  if (flags.recipe !== undefined) return printRecipe(this, flags, flags.recipe);

  const { host, source } = openServerHost(this, flags);
  if (host.environment.simulated !== undefined)
    requireNetworkNamespace(
      'ICHOR_WORLD is set. Unset it to boot real machines, or run the server in the network namespace of `ichor sim --netboot`.',
    );

  const cluster = await requireClusterAndWarn(this, source.file, '', source.read);
  const listen = flags.listen === undefined ? undefined : listenAddress(flags.listen);
  const isJson = flags.output === 'json';
  using netboot = await startNetboot(host, {
    source,
    cluster,
    fetchImage: openImageFetcher(this, host.environment, flags.confirm),
    arming: { nodes: flags.arm === undefined ? [] : nodesToArm(selectNodes(cluster, flags.arm)), ms: flags.for },
    standalone: standaloneMode(cluster, flags),
    own: chooseInterface(cluster, listen?.host),
    httpPort: listen?.port ?? HTTP_PORT,
    configPort: flags.configPort,
    unknown: flags.unknown,
    addresses: flags.addresses,
    ipxeFolder: flags.ipxe === undefined ? undefined : resolve(this.cwd, flags.ipxe),
    matchboxFolder: flags.matchbox === undefined ? undefined : resolve(this.cwd, flags.matchbox),
    sockets: passedSockets({ env: this.env, pid: process.pid }),
    onEvent: (event) => (isJson ? printJsonLine(this, event) : say(this, renderNetbootEvent(event))),
    onConfigEvent: (event) => (isJson ? printJsonLine(this, event) : say(this, renderConfigServerEvent(event))),
  });

  if (isJson) printJsonLine(this, { time: wallClock.now(), kind: 'listening', ...netboot.summary });
  for (const line of renderNetbootSummary(netboot.summary)) say(this, line);
  listenToTerminal(this, bootCommandHandler(netboot, source, flags.for));
  if (!this.signal.aborted) await once(this.signal, 'abort');
}
