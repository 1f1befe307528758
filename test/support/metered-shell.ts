/** A running cluster whose commands are metered: their time on the simulation's clock, their calls and their Git processes. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Transport } from '@connectrpc/connect';
import type { Environment } from '../../src/app/environment/environment.ts';
import { inProcessPorts } from '../../src/app/environment/in-process-ports.ts';
import { NETWORK_LIMITS_MS } from '../../src/base/network-policy.ts';
import { fieldsOf } from '../../src/base/record.ts';
import { sleep } from '../../src/base/system.ts';
import { runCommandLine } from '../../src/cli/application.ts';
import type { PortProbe } from '../../src/observe/discovery/tcp-probe.ts';
import type { Simulation } from '../../src/sim/simulation.ts';
import { createInProcessNetwork } from '../../src/sim/transports/in-process.ts';
import { machineAt } from '../../src/sim/transports/reach.ts';
import { createFileStore } from '../../src/store/file-store.ts';
import { silentContext } from './cli-in-process.ts';
import { GitRepository } from './git-repository.ts';
import { operatorShell } from './operator-shell.ts';

interface Calls {
  /** `10.0.4.11 Get MachineStatuses.runtime.talos.dev` */
  readonly talos: string[];
  /** `10.0.4.11 GET /version 200` */
  readonly kubernetes: string[];
}

interface MeterOptions {
  readonly isTTY?: boolean;
  readonly signal?: AbortSignal;
  readonly onText?: (text: string) => void;
}

export async function meteredShell(file: string) {
  const shell = await operatorShell(file);
  const { folder, simulation } = shell;
  new GitRepository(folder).commit({ '.gitignore': '*\n!cluster.yaml\n' });
  await shell.ichor('apply --yes');
  const trace = join(folder, 'git-trace');
  const env = { HOME: join(folder, 'home'), PATH: process.env['PATH'] ?? '', GIT_TRACE: trace, NO_COLOR: '1' };

  return {
    ...shell,
    async meter(words: string, { isTTY = false, signal = new AbortController().signal, onText }: MeterOptions = {}) {
      writeFileSync(trace, '');
      const calls: Calls = { talos: [], kubernetes: [] };
      const writes: { readonly atMs: number; readonly text: string }[] = [];
      const start = simulation.clock.now();
      const write = (text: string): void => {
        writes.push({ atMs: simulation.clock.now() - start, text });
        onText?.(text);
      };
      const { context } = silentContext(folder, env);
      const program = { ...context.process, stdout: { write, isTTY }, stderr: { write, isTTY } };
      const environment: Environment = {
        clock: simulation.clock,
        store: createFileStore(join(folder, 'state')),
        stateFolder: join(folder, 'state'),
        imageFolder: join(folder, 'images'),
        simulated: join(folder, 'world.json'),
        dialer: { dial: () => undefined },
        fetchImages: undefined,
        ports: meteredPorts(simulation, calls),
      };
      await runCommandLine(words.split(' '), { ...context, process: program, signal, environment });

      return {
        ...calls,
        writes,
        code: Number(program.exitCode ?? 0),
        tookMs: writes.at(-1)?.atMs ?? 0,
        text: writes.map(({ text }) => text).join(''),
        git: readFileSync(trace, 'utf8').match(/built-in: git .*/g) ?? [],
      };
    },
  };
}

/** As on a real network, a probe of an unused address or a silent machine takes its whole deadline. */
function meteredPorts(simulation: Simulation, calls: Calls): NonNullable<Environment['ports']> {
  const network = createInProcessNetwork(simulation);
  const ports = inProcessPorts(simulation, {
    ...network,
    connect(host, port, caller) {
      const met = network.connect(host, port, caller);
      return met instanceof Error ? met : recording(met, (call) => calls.talos.push(`${host} ${call}`));
    },
    async send(request) {
      const reply = await network.send(request);
      calls.kubernetes.push(`${request.host} ${request.method ?? 'GET'} ${request.path} ${reply.status}`);
      return reply;
    },
  });
  const look: PortProbe['look'] = async (host, port, signal, timeoutMs = NETWORK_LIMITS_MS.probe) => {
    const view = machineAt(simulation, host);
    if (view !== undefined && !view.machine.isSilent) return ports.probe.look(host, port, signal);
    await sleep(simulation.clock, timeoutMs, signal).catch(() => undefined);
    return 'filtered';
  };

  return { ...ports, probe: { look } };
}

function recording(transport: Transport, record: (call: string) => void): Transport {
  const note = (method: string, input: unknown): void => {
    const { type } = fieldsOf(input);
    record(typeof type === 'string' ? `${method} ${type}` : method);
  };

  async function* noted<T>(method: string, inputs: AsyncIterable<T>): AsyncGenerator<T> {
    for await (const input of inputs) {
      note(method, input);
      yield input;
    }
  }

  return {
    unary(method, ...call) {
      note(method.name, call[3]);
      return transport.unary(method, ...call);
    },
    stream: (method, ...[signal, timeoutMs, headers, inputs]) =>
      transport.stream(method, signal, timeoutMs, headers, noted(method.name, inputs)),
  };
}
