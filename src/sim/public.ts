/** The functions of `ichor/sim`. Their types name only the fields that callers may rely on. */
import { IchorError } from '../base/errors.ts';
import { modelOf, type Cluster } from '../spec/public-cluster.ts';
import { createSimFactories as createFactories } from './factory/factories.ts';
import { machinesFor as machinesOfModel } from './from-cluster.ts';
import { DEFAULT_LATENCIES as ALL_LATENCIES } from './latencies.ts';
import { validateConfigText, type ConfigValidator as FullValidator } from './machine/validate.ts';
import type {
  Clock,
  ConfigValidator,
  InProcessNetwork,
  Latencies,
  MachineDefinition,
  MachinesOptions,
  RunningSimulator,
  RunSimulatorOptions,
  SimFactories,
  Simulation,
  SimulationOptions,
  SocketDoor,
  SocketsOptions,
  VirtualClock,
  VirtualClockOptions,
} from './public-types.ts';
import { runSimulator as runFullSimulator } from './run.ts';
import { createSimulation as createFullSimulation, type Simulation as FullSimulation } from './simulation.ts';
import { createInProcessNetwork as createNetwork } from './transports/in-process.ts';
import { openSockets as openDoor } from './transports/sockets.ts';
import { createVirtualClock as createClock } from './virtual-clock.ts';

export const DEFAULT_LATENCIES: Latencies = ALL_LATENCIES;

export function createSimulation(options: SimulationOptions): Simulation {
  const { validator, ...rest } = options;

  return createFullSimulation(validator === undefined ? rest : { ...rest, validator: withOwnRules(validator) });
}

export function createSimFactories(clock: Clock): SimFactories {
  return createFactories(clock);
}

export function createVirtualClock(options: VirtualClockOptions = {}): VirtualClock {
  return createClock(options);
}

export function machinesFor(cluster: Cluster, options: MachinesOptions = {}): readonly MachineDefinition[] {
  return machinesOfModel(modelOf(cluster), options);
}

export function runSimulator(options: RunSimulatorOptions): Promise<RunningSimulator> {
  return runFullSimulator(options);
}

export function openSockets(options: SocketsOptions): SocketDoor {
  return openDoor({ ...options, simulation: fullSimulation(options.simulation) });
}

export function createInProcessNetwork(simulation: Simulation): InProcessNetwork {
  return createNetwork(fullSimulation(simulation));
}

/** A machine needs the settings of a config that it accepts, and only the simulator's own validator reads them. */
function withOwnRules(validator: ConfigValidator): FullValidator {
  return (text, context) => {
    const verdict = validator(text, context);

    return verdict.kind === 'valid' ? validateConfigText(text, context) : verdict;
  };
}

function fullSimulation(simulation: Simulation): FullSimulation {
  if (isFull(simulation)) return simulation;

  throw new IchorError('invalid-input', 'the simulation was not made by Ichor', {
    hint: 'Pass the result of `createSimulation`, or the `simulation` of `runSimulator`.',
  });
}

function isFull(simulation: Simulation): simulation is FullSimulation {
  return 'world' in simulation;
}
