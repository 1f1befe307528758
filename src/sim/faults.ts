/**
 * Fault injection. A script lists which calls fail and how; a `MachineFault` affects a whole machine (power, disk, address, clock). Both
 * transports consult the `FaultBook` before and after every call.
 */
import type { ContainerChange } from './machine/container.ts';
import type { RefusalCode } from './machine/refusal.ts';

export type CallFault =
  /** The answer comes late. */
  | { readonly kind: 'slow'; readonly ms: number }
  /** The connection is accepted but never answered or reset. The call has no effect. */
  | { readonly kind: 'silent' }
  /** The call takes effect and the reply is held back until `release`, or for ever. */
  | { readonly kind: 'reply-held' }
  /** The call takes effect and the connection breaks before the reply. */
  | { readonly kind: 'reply-lost' }
  /** The connection breaks before the call takes effect. */
  | { readonly kind: 'broken' }
  /** The stream breaks after `afterMessages`, as if the server had been killed. */
  | { readonly kind: 'cut-stream'; readonly afterMessages: number }
  /** The stream ends with status OK after `afterMessages`, as it does in Talos when its source fails. */
  | { readonly kind: 'end-stream'; readonly afterMessages: number }
  | { readonly kind: 'refused'; readonly code: RefusalCode; readonly message: string };

export interface FaultRule {
  /** The name of the simulated machine. If absent, the rule matches every machine. */
  readonly machine?: string;
  /**
   * The method name without its service, such as `ApplyConfiguration`, or a Kubernetes request without its query, such as
   * `GET /api/v1/nodes`. If absent, the rule matches every method, but no Kubernetes request.
   */
  readonly method?: string;
  /** Limits the fault to the n-th matching call, counting from 1. If absent, every matching call is affected. */
  readonly nth?: number;
  /** With `nth`, the number of matching calls in a row that are affected. The default is 1. */
  readonly times?: number;
  readonly fault: CallFault;
}

export type FaultScript = readonly FaultRule[];

export type MachineFault =
  /** A sudden power cut. */
  | { readonly kind: 'dead' }
  /** Connections are accepted but never answered, until `heal`. */
  | { readonly kind: 'silent' }
  /** Clears the machine's ongoing faults. */
  | { readonly kind: 'heal' }
  /** machined crashes and the machine reboots, which breaks open streams. */
  | { readonly kind: 'restart' }
  /** The API presents a certificate from an unknown CA. */
  | { readonly kind: 'wrong-certificate' }
  | { readonly kind: 'clock-skew'; readonly ms: number }
  | { readonly kind: 'disk-missing'; readonly disk: string }
  /** Disks with the same driver swap device names at every boot, until `heal` clears the fault. */
  | { readonly kind: 'disk-names-swap' }
  /** Talos reports offset 0 for META, EPHEMERAL and user volumes, until `heal` clears the fault. */
  | { readonly kind: 'zero-offsets' }
  /**
   * The installer cannot be pulled, or ends with an error: `task "upgrade" failed: exit code 1`. With `failed to install grub` in the message,
   * an upgrade fails after it has made the new image GRUB's default.
   */
  | { readonly kind: 'install-fails'; readonly message: string }
  /** Every boot of this Talos version fails while writing a file from the config, until `heal` clears the fault. */
  | { readonly kind: 'boot-fails'; readonly talos: string; readonly message: string }
  /**
   * A user reboots at the console and picks a Talos boot menu entry. `reset` wipes the system disk (`talos.experimental.wipe=system`);
   * `reset-maintenance` wipes only STATE and EPHEMERAL. `previous` starts the image that is not the default, for one boot.
   */
  | { readonly kind: 'boot-entry'; readonly entry: 'reset' | 'reset-maintenance' | 'previous' }
  /** The container is stopped and recreated with different contents. It stays stopped until it is powered on. */
  | ({ readonly kind: 'recreate' } & ContainerChange)
  /** The machine's etcd member raises the CORRUPT alarm. */
  | { readonly kind: 'etcd-corrupt' }
  /** Sets the size of each etcd member's database file, and how much of it is in use. */
  | { readonly kind: 'etcd-size'; readonly fileBytes: number; readonly usedBytes: number }
  /** This time server stops answering the machine. If the machine has no other time server, its boot waits until the config adds one. */
  | { readonly kind: 'time-server-silent'; readonly server: string }
  /** Encrypted volumes cannot be opened until `heal` clears the fault, as when a KMS is down. Open volumes stay open until the next boot. */
  | { readonly kind: 'keys-unavailable' }
  /** The machine accepts and reports a new config, but keeps running the old one until it reboots or heals. This simulates failing controllers. */
  | { readonly kind: 'config-ignored' }
  /** The kernel logs this line now, and at every boot. */
  | { readonly kind: 'kernel-log'; readonly line: string }
  /** Tasks are stalled on this resource for a percentage of the time. */
  | { readonly kind: 'pressure'; readonly resource: 'memory' | 'io'; readonly percent: number }
  /** A file system is mounted, or replaces the one at that path. It gains `growthPerMinute` bytes until it is full. */
  | {
      readonly kind: 'mount';
      readonly source: string;
      readonly path: string;
      readonly sizeBytes: number;
      readonly usedBytes: number;
      readonly growthPerMinute?: number;
      /** `read-only` is the state after errors. While a mount is `hung`, the call Mounts does not return. */
      readonly state?: 'read-only' | 'failed' | 'hung';
    }
  /** The disk's SMART status is unhealthy. Only Talos 1.15 and later report it, and only with a DiskSMARTConfig. */
  | { readonly kind: 'smart-fails'; readonly disk: string; readonly message: string }
  /** EPHEMERAL fills up with unused images and an image that is being pulled. */
  | {
      readonly kind: 'images';
      readonly unusedBytes?: number;
      readonly pulling?: { readonly image: string; readonly sizeBytes: number };
    }
  /** etcd's image cannot be pulled. `image` is the prefix of a missing image's name, or the endpoint of a mirror that refuses connections. */
  | { readonly kind: 'image-missing'; readonly image: string }
  /** Somebody writes a file below /var, as a pod with a hostPath does. */
  | { readonly kind: 'file'; readonly path: string }
  /** The machine is plugged into another network. `ip` replaces the address that DHCP or a container engine gives it. */
  | { readonly kind: 'moved'; readonly subnet: string; readonly gateway: string; readonly ip?: string }
  /** DHCP assigns this address at the next boot, or immediately if `atOnce` is set. */
  | { readonly kind: 'address'; readonly ip: string; readonly atOnce: boolean };

/** Holds the fault rules for API calls, and counts the calls. */
export interface FaultBook {
  /** Counts the call and returns its fault. */
  next(machine: string, method: string): CallFault | undefined;
  /** Returns the fault of a Kubernetes request. These are not among the `calls`. */
  nextRequest(machine: string, request: string): CallFault | undefined;
  add(rule: FaultRule): void;
  /** Removes all rules and releases held replies. */
  clear(): void;
  /** Releases the replies that are currently held. */
  release(): void;
  /** Resolves at the next `release` or `clear`, or when the signal aborts. */
  untilReleased(signal: AbortSignal): Promise<void>;
  /** Call counts for tests, keyed by `machine method`. */
  readonly calls: ReadonlyMap<string, number>;
  /** Notifies when a fault hits a call: before the call takes effect, or afterwards for reply faults. */
  onHit(listener: (hit: FaultHit) => void): () => void;
  /** Reports a reply fault to the listeners. The transport calls this after the call has taken effect. */
  announce(hit: FaultHit): void;
}

/** A call that matched a fault rule. */
export interface FaultHit {
  readonly machine: string;
  readonly method: string;
  readonly fault: CallFault;
}

export function createFaultBook(script: FaultScript): FaultBook {
  let rules: { readonly rule: FaultRule; seen: number }[] = script.map((rule) => ({ rule, seen: 0 }));
  const calls = new Map<string, number>();
  const listeners = new Set<(hit: FaultHit) => void>();
  const announce = (hit: FaultHit): void => {
    for (const listener of listeners) listener(hit);
  };
  let waiting: (() => void)[] = [];
  const release = (): void => {
    const all = waiting;
    waiting = [];
    for (const resolve of all) resolve();
  };

  const faultOf = (candidates: typeof rules, machine: string, method: string): CallFault | undefined => {
    let hit: CallFault | undefined;

    for (const entry of candidates) {
      if (!matches(entry.rule, machine, method)) continue;
      entry.seen += 1;
      if (hit === undefined && isDue(entry.rule, entry.seen)) hit = entry.rule.fault;
    }

    if (hit !== undefined && !isAboutReply(hit)) announce({ machine, method, fault: hit });
    return hit;
  };

  return {
    calls,
    next(machine, method) {
      const key = `${machine} ${method}`;
      calls.set(key, (calls.get(key) ?? 0) + 1);
      return faultOf(rules, machine, method);
    },
    nextRequest: (machine, request) =>
      faultOf(
        rules.filter(({ rule }) => rule.method !== undefined),
        machine,
        request,
      ),
    announce,
    onHit(listener) {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
    add: (rule) => {
      rules.push({ rule, seen: 0 });
    },
    clear() {
      rules = [];
      release();
    },
    release,
    untilReleased: (signal) =>
      new Promise((resolve) => {
        waiting.push(resolve);
        signal.addEventListener('abort', () => resolve(), { once: true });
      }),
  };
}

function isAboutReply({ kind }: CallFault): boolean {
  return kind === 'reply-held' || kind === 'reply-lost';
}

function matches(rule: FaultRule, machine: string, method: string): boolean {
  return (
    (rule.machine === undefined || rule.machine === machine) && (rule.method === undefined || rule.method === method)
  );
}

function isDue({ nth, times = 1 }: FaultRule, seen: number): boolean {
  return nth === undefined || (seen >= nth && seen < nth + times);
}
