/** A one-sentence description of each function and value that the package exports. */

export const EXPORTS: Readonly<Record<string, string>> = {
  openCluster: 'Opens a cluster file, to read its status and run operations. Rejects if the file has errors.',
  operations: 'The [operations](#operations) that an open cluster can plan and run.',
  IchorError: 'The error that Ichor throws, with `code`, `hint` and `where`.',
  ERROR_CODES: 'The [error codes](exit-codes.md), each with its exit code.',
  loadCluster: 'Reads and checks a cluster file. It reports problems as findings instead of throwing.',
  hasErrors: 'Tells whether any finding is an error.',
  renderCluster: 'Renders the machine configs of all nodes.',
  renderNode: 'Renders the machine config of one node.',
  generateConfig: 'Generates machine configs, as `talosctl gen config` does.',
  patchConfig: 'Patches a machine config, as `talosctl machineconfig patch` does.',
  validateConfig: 'Validates a machine config by the rules of a Talos version.',
  generateBundle: 'Generates the secrets of a new cluster.',
  parseBundle: 'Parses an unencrypted secrets bundle.',
  renderBundle: "Writes a secrets bundle as YAML, in talosctl's format.",
  loadBundle: 'Reads a secrets bundle from a file, and decrypts it if needed.',
  schematicId: 'Computes the id that an Image Factory gives a schematic.',
  parseSchematic: 'Parses a schematic.',
  VANILLA_SCHEMATIC_ID: 'The id of the schematic without extensions.',
  planImage: 'Computes the schematic and the URLs of an image.',
  createSimulation: 'Creates simulated machines in memory.',
  machinesFor: 'Defines a simulated machine for each node of a cluster file.',
  runSimulator: 'Runs simulated machines on sockets, as `ichor sim` does.',
  openSockets: 'Makes the machines of a simulation reachable on local ports.',
  createInProcessNetwork: 'Calls the machines of a simulation without sockets.',
  createVirtualClock: 'Creates a clock that a test advances.',
  createSimFactories: 'Creates simulated Image Factories.',
  DEFAULT_LATENCIES: 'The default durations of a simulated boot, install and other steps.',
  BEHAVIOURS: 'The behaviours that the simulator models, each with its source.',
};

/** Keyed by the operation names in `lifecycle/subjects.ts`. */
export const OPERATIONS: Readonly<Record<string, readonly [parameters: string, command: string]>> = {
  apply: ['{ nodes? }', 'apply'],
  reboot: ['{ node }', 'reboot'],
  rebootAll: ['', 'reboot --all'],
  rollback: ['{ node }', 'rollback'],
  shutdown: ['{ node, force? }', 'shutdown'],
  shutdownAll: ['{ force? }', 'shutdown --all'],
  powerOn: ['{ node }', 'power on'],
  powerOff: ['{ node, soft?, force? }', 'power off'],
  powerCycle: ['{ node, force? }', 'power cycle'],
  powerBoot: ['{ node, from?, url?, wipe?, force? }', 'power boot'],
  reset: ['{ node, what?, graceful?, off? }', 'reset'],
  remove: ['{ node, keepsDisk? }', 'remove'],
  wipe: ['{ node, volume }', 'wipe'],
  rebuild: ['{ node, wipeDisk?, again? }', 'rebuild'],
  rebuildAll: ['{ keep?, wipeDisk?, again? }', 'rebuild'],
  destroy: ['{ node, off?, wipeDisk? }', 'destroy'],
  destroyAll: ['{ off?, wipeDisk? }', 'destroy'],
  recover: ['{ snapshot: cluster.snapshot(path) }', 'recover'],
  restoreVolumes: ['{ volumes, time?, histories? }', 'restore --volumes'],
  restore: ['{ snapshot: cluster.snapshot(path) }', 'restore'],
  drillNode: ['{ node }', 'drill node'],
  drillVip: ['', 'drill vip'],
  defrag: ['', 'etcd defrag'],
  clearAlarms: ['', 'etcd alarms --clear'],
  rotate: ['{ secret, dropsOld? }', 'rotate'],
};

/** The promised fields of the types that Ichor's own code shares with its callers. A test compares their names with `api/`. */
export const FIELDS: Readonly<Record<string, string>> = {
  SourcePosition: 'file: string; line: number; column: number',
  GenerateInput:
    'clusterName: string; endpoint: string; talos: string; bundle: SecretsBundle; kubernetes?: string; options?: GenerateOptions',
  GenerateOptions:
    'installDisk?: string; installImage?: string; dnsDomain?: string; certSANs?: string[]; podSubnets?: string[]; serviceSubnets?: string[]',
  GeneratedConfig: 'controlplane: string; worker: string; warnings: PatchWarning[]',
  PatchedText: 'text: string; warnings: PatchWarning[]; notices: ConfigFinding[]',
  PatchWarning: 'path: string; message: string',
  ValidateOptions: "talos: string; mode: 'metal' | 'cloud' | 'container'; strict?: boolean",
  Validation: 'load: ConfigFinding[]; errors: ConfigFinding[]; warnings: ConfigFinding[]; notices: ConfigFinding[]',
  ConfigFinding: "severity: 'error' | 'warning' | 'notice'; message: string; hint?: string; path: (string | number)[]",
  GenerateBundleOptions: 'talos: string; now: Date; random: { bytes(length: number): Uint8Array }',
  LoadBundleOptions: 'path: string; identities: () => Promise<{ keys: string[], looked: string[] }>',
  LoadedBundle: 'bundle: SecretsBundle; path: string; isEncrypted: boolean; warnings: string[]',
  SchematicIdentity: 'id: string; canonical: string',
};

export const SIM_FIELDS: Readonly<Record<string, string>> = {
  RunSimulatorOptions:
    'machines: MachineDefinition[]; speed: number; worldFile?: string; seed?: string; latencies?: Partial<Latencies>',
  RunningSimulator: 'simulation: Simulation; close(): Promise<void>',
  SimulationOptions: 'machines: MachineDefinition[]; clock: VirtualClock; seed: string; latencies?: Partial<Latencies>',
  VirtualClockOptions: 'startMs?: number',
  VirtualClock: 'advance(ms: number): Promise<void>',
  SocketsOptions: 'simulation: Simulation; speed: number; worldFile?: string',
  SocketDoor: 'settled(): Promise<void>; close(): Promise<void>',
};
