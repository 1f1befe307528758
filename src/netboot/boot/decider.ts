/**
 * Decides what each machine boots: Talos in memory, its own disk, or nothing yet. DHCP and HTTP share this logic, so a machine gets the same
 * answer at every stage of its boot.
 */
import { visibleText } from '../../base/visible-text.ts';
import { HALT_ARGUMENT } from '../../catalog/boot.ts';
import { withConfigArguments, type BootTarget } from '../boot-target.ts';
import type { BootPlan } from '../dhcp/answer.ts';
import type { BootClient } from '../dhcp/client.ts';
import type { MatchboxBoot } from '../existing/matchbox-tree.ts';
import { diskScript, holdScript, identifyScript, machineScript, profileScript, withDiskFirst } from '../ipxe/script.ts';
import { ExpiringMap } from '../recent.ts';
import type { BootDirectory, BootingMachine, BootNode } from './directory.ts';
import type { DiskState } from './disk-state.ts';
import { DISK_IS_TRIED_FIRST } from './event.ts';

/**
 * A standalone server is not told of wipes. An `armed` one has the secrets, and sees which nodes get installed; a `keyless` one does not
 * know what any disk holds.
 */
export type Standalone = 'keyless' | 'armed';

export interface BootDeciderOptions {
  readonly standalone?: Standalone;
  /** Returns the nodes of the current cluster file. */
  directory(): BootDirectory;
  /** Returns the last known state of the node's disk. */
  diskOf(node: string): DiskState;
  /**
   * Returns the image that is installed on a node that always boots from the network. It is undefined if it is not
   * downloaded yet.
   */
  diskTarget(node: BootNode): BootTarget | undefined;
  /** Returns the configured image of a node with `isDeferred`. It is undefined while it is being downloaded. */
  deferredTarget(node: BootNode): BootTarget | undefined;
  /**
   * Returns the kernel arguments that point the node to its config. If there are none, the node waits in maintenance
   * mode.
   */
  configArguments(node: string): readonly string[];
  /** Finds the matchbox profile that matches the labels a machine sends. */
  profileFor?(labels: ReadonlyMap<string, string>): MatchboxBoot | undefined;
  /** This says whether the iPXE binary at this path is available. */
  hasFile(path: string): boolean;
  /** This says how to treat machines that are not in the cluster file. */
  readonly unknown: 'hold' | 'ignore';
  /** The boot server's base URL, such as `http://10.0.4.2:8080`. */
  readonly server: string;
  now(): number;
}

export interface BootScript {
  readonly text: string;
  /** `wipe` boots Talos solely to wipe the disk. */
  readonly gives: 'talos' | 'wipe' | 'disk' | 'hold';
  readonly node?: string;
  readonly why: string;
}

export interface BootDecider {
  planFor(client: BootClient): BootPlan;
  /** Returns the iPXE script for a machine. `labels` holds everything that the machine reports about itself, for matching matchbox groups. */
  scriptFor(machine: BootingMachine, labels?: ReadonlyMap<string, string>): BootScript;
  /**
   * Returns the first script that every machine gets, which chains to the machine's own script. Set `isOffline` for
   * `autoexec.ipxe`.
   */
  leadScript(isOffline?: boolean): string;
}

/** This says how long an unknown machine is kept waiting, so that the user can add it to the cluster file. It then boots from its disk. */
const HOLD_MS = 10 * 60_000;
/** A machine's hold timer restarts after it has been silent for this long. */
const HOLD_RESET_MS = 60 * 60_000;

export function createBootDecider(options: BootDeciderOptions): BootDecider {
  const renderScript = createScriptWriter(options.server);
  const hasWaitedLongEnough = createHoldTimer(options);
  const lead = identifyScript(options.server);
  const offlineLead = identifyScript(options.server, true);

  return {
    planFor: (client) => dhcpPlanFor(options, client),
    scriptFor(machine, labels = new Map()) {
      const found = options.directory().find(machine);
      if (found.kind === 'node') {
        const profile = options.profileFor?.(withListedMac(labels, found.node, machine));
        return scriptForNode(options, found.node, profile, renderScript);
      }

      const profile = options.profileFor?.(labels);
      if (profile !== undefined) return scriptForProfile(options, profile);

      return scriptForUnlisted(options, found.why, () => hasWaitedLongEnough(machine));
    },
    leadScript: (isOffline = false) => (isOffline ? offlineLead : lead),
  };
}

/** Returns a function that says whether a machine has waited for `HOLD_MS`. The first question about a machine starts its timer. */
function createHoldTimer(options: Pick<BootDeciderOptions, 'now'>): (machine: BootingMachine) => boolean {
  const startTimes = new ExpiringMap<number>(HOLD_RESET_MS);

  return (machine) => {
    const key = machine.mac ?? machine.uuid ?? '';
    const now = options.now();
    const since = startTimes.get(key, now) ?? now;
    startTimes.set(key, since, now);

    return now - since >= HOLD_MS;
  };
}

function dhcpPlanFor(options: BootDeciderOptions, client: BootClient): BootPlan {
  const found = options.directory().find(client);
  if (found.kind === 'unknown' && options.unknown === 'ignore') return { kind: 'ignore', why: found.why };

  const order: BootInstruction =
    found.kind === 'node' ? bootInstructionFor(options, found.node) : { gives: 'hold', why: found.why };
  const { gives, why } = order;

  // A keyless server leaves such a machine to a server that knows its disk. Without any answer, the firmware boots the disk too.
  if (gives === 'disk') return { kind: options.standalone === 'keyless' ? 'ignore' : 'disk', why };

  const image = 'target' in order ? signedImage(order.target, client) : undefined;
  if (image !== undefined) return { kind: 'image', path: image, why: `${why}, with Secure Boot` };

  const { title, file } = client.firmware;
  if (client.ipxe === undefined && !options.hasFile(file))
    return { kind: 'ignore', why: `${why}, but iPXE for ${title} (${file}) is missing` };

  return { kind: 'script', why };
}

function scriptForNode(
  options: BootDeciderOptions,
  node: BootNode,
  profile: MatchboxBoot | undefined,
  renderScript: ScriptWriter,
): BootScript {
  const wanted = bootInstructionFor(options, node);
  const safeProfile = 'triesDisk' in wanted ? profileForUnknownDisk(profile) : profile;
  const order = resolveDeferredImage(options, node, wanted, safeProfile);
  const text = renderScript(order, safeProfile);

  return {
    gives: order.gives,
    node: node.name,
    why: order.why,
    text: 'triesDisk' in order ? withDiskFirst(text) : text,
  };
}

function scriptForProfile({ server }: BootDeciderOptions, profile: MatchboxBoot): BootScript {
  const why = `it matches groups/${visibleText(profile.group)}.json in the matchbox directory`;
  return { gives: 'talos', why, text: profileScript(profile, [], server) };
}

/** Returns the script for a machine that neither the cluster file nor a matchbox group knows. */
function scriptForUnlisted(options: BootDeciderOptions, why: string, hasWaitedLongEnough: () => boolean): BootScript {
  // This server does not answer such a machine's DHCP request, so a router or a USB drive has sent it here.
  if (options.unknown === 'ignore') return { gives: 'disk', why, text: diskScript(why) };
  if (hasWaitedLongEnough()) return { gives: 'disk', why: `${why}, and the wait has timed out`, text: diskScript(why) };

  return { gives: 'hold', why, text: holdScript(why, options.server) };
}

function bootInstructionFor(options: BootDeciderOptions, node: BootNode): BootInstruction {
  const { name, target, isPersistent = false, isNetworkFirst = false } = node;
  const disk = options.diskOf(name);
  if (disk === 'wipe') return { gives: 'wipe', target, args: [WIPE_ARGUMENT], why: `${name} will be reinstalled` };
  if (disk === 'from-network')
    return { gives: 'talos', target, args: options.configArguments(name), why: `it is ${name}` };
  if (options.standalone !== undefined && !isNetworkFirst && !isPersistent)
    return { gives: 'talos', target, args: [], why: DISK_IS_TRIED_FIRST, triesDisk: true };

  // The server refuses such a node at its start, but a reloaded file may add one.
  if (options.standalone === 'keyless' && isPersistent)
    return { gives: 'disk', why: `${name} has boot.persistent, and needs a server with the age key` };
  if (options.standalone === 'keyless')
    return { gives: 'disk', why: `${name} tries the network first, and this server cannot know what its disk holds` };
  if (!isPersistent) return { gives: 'disk', why: `${name} is installed` };

  // No config arguments are needed: Talos reads the config from the disk first.
  const own = options.diskTarget(node);
  return own === undefined
    ? { gives: 'hold', why: `the Talos image installed on ${name} is not downloaded yet` }
    : { gives: 'talos', target: own, args: [], why: `${name} has ${own.image.talos} on its disk`, isInstalled: true };
}

/** The disk may hold an installed node, so the profile must not wipe it, halt, or start another system's installer. */
function profileForUnknownDisk(profile: MatchboxBoot | undefined): MatchboxBoot | undefined {
  if (profile === undefined || !profile.args.some((argument) => argument.includes('talos.platform='))) return undefined;
  const args = profile.args.filter((argument) => !argument.includes(WIPE_KEY) && !argument.includes(HALT_ARGUMENT));
  return { ...profile, args };
}

/** Resolves a deferred node's image if it is needed after all: to wipe the disk, or because the matchbox profile that replaced it was removed. */
function resolveDeferredImage(
  options: BootDeciderOptions,
  node: BootNode,
  order: BootInstruction,
  profile: MatchboxBoot | undefined,
): BootInstruction {
  if (node.isDeferred !== true || !('target' in order) || (profile !== undefined && order.gives === 'talos'))
    return order;
  const target = options.deferredTarget(node);
  return target === undefined
    ? { gives: 'hold', why: `the image of ${node.name} is not downloaded yet` }
    : { ...order, target };
}

/** Uses the MAC listed in the cluster file for matchbox group matching, whichever NIC the machine booted from. */
function withListedMac(
  labels: ReadonlyMap<string, string>,
  { macs }: BootNode,
  { mac = '', otherMacs = [] }: BootingMachine,
): ReadonlyMap<string, string> {
  const listed = macs.includes(mac) ? undefined : otherMacs.find((other) => macs.includes(other));
  return listed === undefined ? labels : new Map(labels).set('mac', listed);
}

/** Says how a node of the cluster file boots. */
type BootInstruction =
  | { readonly gives: 'disk' | 'hold'; readonly why: string }
  | {
      readonly gives: 'talos' | 'wipe';
      readonly target: BootTarget;
      /** Kernel arguments in addition to the image's own. */
      readonly args: readonly string[];
      readonly why: string;
      /** True if the node must boot the same image as is installed on its disk. */
      readonly isInstalled?: true;
      /** True if the disk may hold Talos after all. */
      readonly triesDisk?: true;
    };

type ScriptWriter = (order: BootInstruction, profile: MatchboxBoot | undefined) => string;

/** Caches generated scripts, since machines request the same ones repeatedly. */
function createScriptWriter(server: string): ScriptWriter {
  const written = new WeakMap<BootTarget, Map<string, string>>();
  return (order, profile) => {
    if (!('target' in order)) return order.gives === 'disk' ? diskScript(order.why) : holdScript(order.why, server);

    const { gives, target, args, isInstalled = false } = order;
    // A wipe never boots the matchbox profile, because the server tracks a wipe by the downloads of Ichor's own image files.
    if (profile !== undefined && gives !== 'wipe' && !isInstalled) return profileScript(profile, args, server);

    const scripts = written.get(target) ?? new Map<string, string>();
    const key = `${isInstalled} ${args.join(' ')}`;
    const text =
      scripts.get(key) ?? machineScript(withConfigArguments(target, args), server, { madeBy: SERVED_BY, isInstalled });
    written.set(target, scripts.set(key, text));

    return text;
  };
}

const WIPE_KEY = 'talos.experimental.wipe';
/** Talos wipes its disk on every boot with this argument, so it is served only once. */
const WIPE_ARGUMENT = `${WIPE_KEY}=system`;

const SERVED_BY = 'served by `ichor serve netboot`';

/**
 * Returns the UKI to boot directly, since Secure Boot firmware would reject an unsigned iPXE. If iPXE is already running, its script names
 * the same image.
 */
function signedImage(target: BootTarget, { firmware, ipxe }: BootClient): string | undefined {
  const { files } = target.image;
  return files.kind === 'uki' && !firmware.isBios && ipxe === undefined ? files.uki : undefined;
}
