import { once } from 'node:events';
import { armAtStart, nodesToArm } from '../../app/netboot/arming.ts';
import { startConfigServer } from '../../app/netboot/config-server.ts';
import { IchorError } from '../../base/errors.ts';
import { hostAndPort } from '../../base/listen.ts';
import { wallClock } from '../../base/system.ts';
import { configArguments } from '../../netboot/http/kernel-arguments.ts';
import { requireClusterAndWarn } from '../cluster-file.ts';
import type { IchorContext } from '../context.ts';
import { listenAddress, serverOrigin } from '../listen.ts';
import { print, printJsonLine, say } from '../output.ts';
import { renderConfigServerEvent } from '../terminal/config-server.ts';
import { openServerHost } from './serve-host.ts';
import { configCommandHandler, listenToTerminal } from './serve-commands.ts';
import type { ServeConfigFlags } from './serve.ts';
import { selectNodes } from '../../app/project/cluster-file.ts';

export async function runServeConfig(this: IchorContext, flags: ServeConfigFlags): Promise<void> {
  const { host, source } = openServerHost(this, flags);
  const cluster = await requireClusterAndWarn(this, source.file, '', source.read);
  const armed = flags.arm === undefined ? [] : nodesToArm(selectNodes(cluster, flags.arm));
  const listen = listenAddress(flags.listen);
  const advertised = advertisedHost(flags, listen.host);
  const clock = wallClock;
  using running = await startConfigServer(host, {
    source,
    cluster,
    clock,
    listen,
    hosts: [listen.host, advertised],
    isInsecure: flags.insecureHttp,
    emit: (event) => (flags.output === 'json' ? printJsonLine(this, event) : say(this, renderConfigServerEvent(event))),
  });
  const { server, port, authority } = running;

  const url =
    flags.url === undefined
      ? `${flags.insecureHttp ? 'http' : 'https'}://${hostAndPort(listen.host, port)}`
      : new URL(flags.url).origin;
  printStartupInfo(this, flags, {
    url,
    listen: hostAndPort(listen.host, port),
    authority,
    time: Math.round(clock.now()),
  });
  await armAtStart(host, running, { nodes: armed, ms: flags.for }, clock.now());
  listenToTerminal(this, configCommandHandler(server, source, flags.for));
  if (!this.signal.aborted) await once(this.signal, 'abort');
}

/** The host name or address that the server's certificate must cover. */
function advertisedHost({ url, insecureHttp }: ServeConfigFlags, listening: string): string {
  if (url === undefined) {
    if (listening !== '0.0.0.0' && listening !== '::') return listening;
    throw new IchorError('invalid-input', `--listen ${listening} is not an address that machines can connect to`, {
      hint: 'Add --url https://HOST:PORT, or listen on an address that the machines can reach.',
    });
  }

  const origin = new URL(serverOrigin(url, '--url'));
  if (origin.protocol === (insecureHttp ? 'http:' : 'https:')) return origin.hostname.replace(/^\[|\]$/g, '');

  throw new IchorError(
    'invalid-input',
    `--url ${url} cannot be used with ${insecureHttp ? '--insecure-http' : 'TLS'}`,
    {
      hint: insecureHttp ? 'Write http://HOST:PORT.' : 'Write https://HOST:PORT; plain HTTP needs --insecure-http.',
    },
  );
}

interface StartupInfo {
  readonly url: string;
  readonly listen: string;
  readonly authority: string;
  readonly time: number;
}

/** Prints the kernel arguments to stdout, for use in the boot configuration. */
function printStartupInfo(context: IchorContext, flags: ServeConfigFlags, startupInfo: StartupInfo): void {
  const { url, listen, authority, time } = startupInfo;
  const kernelArguments = configArguments(url, flags.insecureHttp ? undefined : authority);
  if (flags.output === 'json') printJsonLine(context, { time, kind: 'listening', listen, url, kernelArguments });
  else print(context, kernelArguments.join(' '));
  say(context, `Serving configs at ${url}/config until stopped. Boot the machines with the kernel arguments above.`);

  if (flags.insecureHttp)
    say(
      context,
      'warning: without TLS anybody who listens on this network can read the configs; the config of a control plane gives control of the cluster',
    );
}
