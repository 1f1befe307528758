/** The boot server for one network: DHCP, TFTP and HTTP, which share their boot decisions. */
import { once } from 'node:events';
import { IchorError } from '../../base/errors.ts';
import { monotonic, type Clock } from '../../base/system.ts';
import type { BootServer } from '../dhcp/answer.ts';
import { listenForIpv6Boots } from '../dhcp/ipv6-boots.ts';
import { portProblem, startDhcpServer, type DhcpServer, type Leases } from '../dhcp/server.ts';
import { createBootListener, type BootListenerEvent } from '../http/boot-listener.ts';
import type { MatchboxBoot } from '../existing/matchbox-tree.ts';
import type { ServedFile } from '../http/served-file.ts';
import type { IpxeBinary } from '../ipxe/binaries.ts';
import { holdScript } from '../ipxe/script.ts';
import type { PassedSockets } from '../passed-sockets.ts';
import { bootFileFor } from '../tftp/boot-file.ts';
import { fileContent, textContent } from '../tftp/content.ts';
import { startTftpServer, type TftpEvent, type TftpServer } from '../tftp/server.ts';
import { createBootDecider, type BootDecider, type Standalone } from './decider.ts';
import type { BootTarget } from '../boot-target.ts';
import type { BootDirectory, BootNode } from './directory.ts';
import type { NetbootEvent } from './event.ts';
import { Reporter } from './reporter.ts';
import type { DiskState } from './disk-state.ts';
import { ServedScripts } from './told-scripts.ts';

export interface BootServerOptions {
  readonly server: BootServer;
  readonly clock: Clock;
  readonly unknown: 'hold' | 'ignore';
  readonly standalone?: Standalone;
  /** Set if this server also leases addresses. */
  readonly leases?: Leases;
  readonly binaries: readonly IpxeBinary[];
  readonly sockets?: PassedSockets;
  /** The nodes of the current cluster file. */
  directory(): BootDirectory;
  /** Images by their path under the root. */
  images(): ReadonlyMap<string, ServedFile>;
  /** Files of an existing server, by their path under the root. */
  otherFile?(path: string): ServedFile | undefined;
  profileFor?(labels: ReadonlyMap<string, string>): MatchboxBoot | undefined;
  diskOf(node: string): DiskState;
  diskTarget(node: BootNode): BootTarget | undefined;
  deferredTarget(node: BootNode): BootTarget | undefined;
  /** Kernel arguments that point the node to its config. If empty, the node waits in maintenance mode. */
  configArguments(node: string): readonly string[];
  /** Called when the node's machine has been told to boot Talos. */
  onTalos(node: string, address: string): void;
  /** Called once the node has downloaded the whole wipe image. */
  onWipe(node: string): void;
  /** Reloads other servers' records and returns false on failure. A wipe is served only after this succeeds. */
  catchUp?(): Promise<boolean>;
  /** The server's current problems. */
  problems(): readonly string[];
  emit(event: NetbootEvent): void;
}

export interface RunningBootServer {
  /** False if another DHCP server holds port 67. That server must then direct machines here. */
  readonly hearsBroadcasts: boolean;
  close(): void;
}

/** Opens all ports. If one fails, the others are closed again. */
export async function startBootServer(deps: BootServerOptions): Promise<RunningBootServer> {
  const { server, clock } = deps;
  const findFile = createFinder(deps);
  const decider = createBootDecider({
    ...deps,
    server: server.http,
    now: () => monotonic(clock),
    hasFile: (path) => findFile(path) !== undefined,
  });
  const reporter = new Reporter({
    ...deps,
    now: () => clock.now(),
    emit(event) {
      deps.emit(event);
      if (event.kind !== 'fetched') return;
      const isSigned = event.file.endsWith('-uki.efi');
      if (event.mac !== undefined && (isSigned || event.file.endsWith('/initramfs.xz'))) dhcp?.hasBooted(event.mac);
      // Firmware with Secure Boot fetches a signed image, and no script.
      if (isSigned && event.node !== undefined && event.address !== undefined) deps.onTalos(event.node, event.address);
    },
  });
  let dhcp: DhcpServer | undefined;
  const scripts = new ServedScripts();
  const opened: { close(): void }[] = [];
  const close = (): void => {
    for (const one of opened.splice(0)) one.close();
  };

  try {
    // Open the ports in sequence, so that a failure can close the ones already open.
    opened.push(await listenHttp(deps, { decider, findFile, scripts, emit: (event) => reporter.http(event) }));
    opened.push(await listenTftp(deps, { decider, findFile, emit: (event) => reporter.tftp(event) }));
    dhcp = await startDhcpServer({
      server,
      clock,
      planFor: decider.planFor,
      leases: deps.leases,
      sockets: deps.sockets,
      emit(event) {
        if (event.kind === 'answer' && event.answer.client?.mac !== undefined)
          scripts.recordNewBoot(event.answer.client.mac);
        reporter.dhcp(event);
      },
    });
    opened.push(dhcp);
    opened.push(await listenForIpv6Boots(server.address, (boot) => reporter.ipv6(boot)));

    return { hearsBroadcasts: dhcp.hearsBroadcasts, close };
  } catch (reason) {
    close();
    throw reason;
  }
}

type FindFile = (path: string) => ServedFile | undefined;

/** Looks up images and iPXE binaries. The binaries are served both at the root, for TFTP clients, and under `ipxe/`. */
function createFinder({ images, binaries, otherFile }: BootServerOptions): FindFile {
  const served = new Map(
    binaries.map((binary) => [binary.name, { ...binary, tag: `${binary.sizeBytes}-${Math.round(binary.changedAt)}` }]),
  );
  // Strip the `.0` suffix that dnsmasq appends to the file names in its PXE menus.
  return (path) =>
    images().get(path) ?? served.get(path.replace(/^ipxe\//, '').replace(/\.0$/, '')) ?? otherFile?.(path);
}

interface ListenerDeps<Event> {
  readonly decider: BootDecider;
  readonly findFile: FindFile;
  readonly emit: (event: Event) => void;
}

async function listenHttp(
  { server, clock, sockets, onTalos, onWipe, problems, catchUp }: BootServerOptions,
  { decider, findFile, scripts, emit }: ListenerDeps<BootListenerEvent> & { readonly scripts: ServedScripts },
): Promise<{ close(): void }> {
  /** Nodes with a pending wipe, by IP address. */
  const wiping = new Map<string, string>();
  const listener = createBootListener({
    decider,
    clock,
    findFile,
    problems,
    wipes: catchUp && { catchUp, holdScript: (why) => holdScript(why, server.http) },
    emit(event) {
      if (event.kind === 'script' && !scripts.isNew(event, monotonic(clock))) return;

      emit(event);
      const { address } = event;
      if (event.kind === 'script') {
        const { gives, node } = event.script;
        wiping.delete(address);
        if (node !== undefined && gives === 'talos') onTalos(node, address);
        if (node !== undefined && gives === 'wipe') wiping.set(address, node);
        return;
      }

      // The initramfs is fetched last. Until then the wipe stays pending and is served again.
      const node = event.kind === 'file' && event.file.endsWith('/initramfs.xz') ? wiping.get(address) : undefined;
      if (node === undefined) return;

      wiping.delete(address);
      onWipe(node);
    },
  });
  const port = Number(new URL(server.http).port || 80);

  try {
    if (sockets?.http === undefined) listener.server.listen(port, server.address);
    else listener.server.listen({ fd: sockets.http });
    await once(listener.server, 'listening');
  } catch (reason) {
    throw portProblem(reason, { protocol: 'TCP', address: server.address, port });
  }

  const opened = listener.server.address();
  if (opened !== null && typeof opened === 'object' && opened.port !== port) {
    listener.close();
    throw new IchorError(
      'invalid-input',
      `the HTTP socket listens on port ${opened.port}, but machines are sent to ${port}`,
      {
        hint: `Start the boot server with --listen ${server.address}:${opened.port}.`,
      },
    );
  }

  return listener;
}

async function listenTftp(
  { server, clock, sockets }: BootServerOptions,
  { decider, findFile, emit }: ListenerDeps<TftpEvent>,
): Promise<TftpServer> {
  try {
    return await startTftpServer({
      address: server.address,
      descriptor: sockets?.tftp,
      clock,
      emit,
      async find(path, options) {
        // iPXE 2 requests this file from whichever folder its own binary came from.
        if (path.split('/').at(-1) === 'autoexec.ipxe') return textContent(decider.leadScript(true));
        const file = bootFileFor(path, options);
        if (file.kind === 'script') return { ...textContent(decider.leadScript()), name: 'boot.ipxe' };
        const found = findFile(file.path);
        return found && { ...fileContent(found.path), name: file.path };
      },
    });
  } catch (reason) {
    throw portProblem(reason, { protocol: 'UDP', address: server.address, port: 69 });
  }
}
