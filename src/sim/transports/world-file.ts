/** Writes a simulation's world file atomically, so that readers never see a partial file. */
import { renameSync, rmSync, writeFileSync } from 'node:fs';
import type { SocketAddress, World } from '../../base/world.ts';

export interface WorldFile {
  /** Writes the file only if its content has changed. */
  write(sockets: World['sockets'], names?: World['names']): void;
  remove(): void;
}

export interface WorldFileOptions {
  readonly path: string;
  readonly speed: number;
  /** Services other than machines. They stay listed for as long as the simulation runs. */
  readonly services?: readonly WorldService[];
  readonly clock?: SocketAddress;
  readonly factory?: SocketAddress;
}

export interface WorldService {
  /** The host and port from the spec, such as `atlas:8006`. */
  readonly key: string;
  readonly socket: SocketAddress;
  readonly fingerprint: string;
}

export function createWorldFile({ path, speed, clock, factory, services = [] }: WorldFileOptions): WorldFile {
  const others = services.map(({ key, socket }) => [key, socket] as const);
  const fingerprints = Object.fromEntries(services.map(({ key, fingerprint }) => [key, fingerprint]));
  let written = '';

  return {
    write(sockets, names = {}) {
      const sorted = Object.fromEntries(
        [...Object.entries(sockets), ...others].toSorted(([a], [b]) => (a < b ? -1 : 1)),
      );
      const world: World = {
        v: 1,
        speed,
        pid: process.pid,
        sockets: sorted,
        names: Object.keys(names).length === 0 ? undefined : names,
        fingerprints: services.length === 0 ? undefined : fingerprints,
        clock,
        factory,
      };
      const text = `${JSON.stringify(world, undefined, 2)}\n`;
      if (text === written) return;

      const draft = `${path}.${process.pid}.part`;
      writeFileSync(draft, text, { mode: 0o600 });
      renameSync(draft, path);
      written = text;
    },
    remove: () => rmSync(path, { force: true }),
  };
}
