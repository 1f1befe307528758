/** `ichor/sim`: simulated Talos machines for the tests of other programs. */
export type { BootImage, DiskDefinition, InitialAddress, LinkDefinition, MachineDefinition } from './definition.ts';
export { DEFAULT_LATENCIES, type Latencies } from './latencies.ts';
export { createSimulation, type MachineSummary, type Simulation, type SimulationOptions } from './simulation.ts';
export { createSimFactories, type SimFactories } from './factory/factories.ts';
export { createVirtualClock, type VirtualClock, type VirtualClockOptions } from './virtual-clock.ts';
export { machinesFor, type MachinesOptions } from './public-machines.ts';
export { runSimulator, type RunningSimulator, type RunSimulatorOptions } from './run.ts';
export { openSockets, type SocketDoor, type SocketsOptions } from './transports/sockets.ts';
export {
  createInProcessNetwork,
  type InProcessCaller,
  type InProcessNetwork,
  type KubernetesRequest,
} from './transports/in-process.ts';
export type { CallFault, FaultBook, FaultRule, FaultScript, MachineFault } from './faults.ts';
export { BEHAVIOURS, type Behaviour } from './behaviours.ts';
export type { ConfigValidator, ValidationContext, Verdict } from './machine/validate.ts';
