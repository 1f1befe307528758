/** The initial time sync of a boot, which etcd, the kubelet and trustd wait for. */
import { isContainer } from './container.ts';
import { networkOf } from './network.ts';
import { setService } from './services.ts';
import { logLine, machineOf, runOf, updateRun, type Turn } from './turn.ts';
import { isAtLeastMinor } from '../../catalog/version.ts';
import type { Machine, Run } from './state.ts';

const WAITING = 'Waiting for time sync';

/** From Talos 1.14 on, the default time server is asked over NTS (controllers/network/timeserver_config.go). */
export function usesNts({ image, config }: Run): boolean {
  return isAtLeastMinor(image.talos, '1.14') && (config?.facts.network.timeservers.length ?? 0) === 0;
}

/** True if the machine waits for time, and none of the servers answers. A container uses its host's clock. */
export function getsNoTime(machine: Machine, run: Run, servers: readonly string[]): boolean {
  if (isContainer(machine) || run.config?.facts.network.bootsWithoutTime === true) return false;
  const silent = machine.silentTimeServers ?? [];
  return servers.every((server) => silent.includes(server) || (usesNts(run) && silent.includes(`${server}:4460`)));
}

/** Once synced, a node stays in sync. */
export function reconcileTimeSync(turn: Turn): void {
  const machine = machineOf(turn);
  const run = runOf(turn);
  if (run.lacksTime === false) return;

  const { timeservers } = networkOf(machine, run.config?.facts.network, turn.world.seed);
  const lacksTime = getsNoTime(machine, run, timeservers);
  if (lacksTime === run.lacksTime) return;

  updateRun(turn, { lacksTime });
  if (!lacksTime) return;

  for (const id of ['etcd', 'kubelet', 'trustd'])
    if (run.services[id]?.state === 'Waiting') setService(turn, id, 'Waiting', WAITING);

  for (const server of timeservers) {
    const [text, field] = isAtLeastMinor(run.image.talos, '1.14')
      ? ['', `"server": "${server}", `]
      : [` with server "${server}"`, ''];
    logLine(
      turn,
      `time query error${text} {"component": "controller-runtime", "controller": "time.SyncController", ${field}"error": "read udp 0.0.0.0:40123->${server}:123: i/o timeout"}`,
    );
  }
}
