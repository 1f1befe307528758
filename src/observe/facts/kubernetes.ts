/** Reads node facts from the Kubernetes API. Tries each control plane's own address in turn, never the VIP. */
import { KUBERNETES_API_PORT } from '../../base/kubernetes-port.ts';
import { IchorError, messageOf } from '../../base/errors.ts';
import { COMMANDS_DUE, GATES_DUE } from '../../kubernetes/gates/due-gates.ts';
import { CORDONED_BY, CORDONED_BY_TALOS } from '../../kubernetes/drain/cordon.ts';
import { parsePreviousAddress } from '../../kubernetes/moved-node.ts';
import { wantedIp } from '../../spec/model.ts';
import {
  isTrue,
  type KubernetesConnector,
  type KubernetesCredentials,
  type KubernetesNode,
  type KubernetesSession,
  type LiveObject,
} from '../../kubernetes/port.ts';
import { monotonic, type Clock } from '../../base/system.ts';
import { read, unread, type Fact, type KubernetesNodeObservation, type KubernetesObservation } from './observation.ts';
import type { MachineSpec } from './machine-spec.ts';
import { installerRecordOf } from '../../kubernetes/installer-record.ts';
import { parseKeptFlags } from './tailscale-record.ts';
import { parseAftereffects } from './aftereffect-record.ts';
import { parseGrubFallback } from '../../kubernetes/grub-fallback.ts';
import { parseUpgradedFrom } from '../../kubernetes/upgraded-from.ts';
import { ReadCache } from '../../kubernetes/read-cache.ts';
import { readingThrough } from '../../kubernetes/session.ts';

const FRESH_MS = 300;
const READY_MS = 3_000;

/** Keeps one session per control plane address, and tries the last working one first. */
export class KubernetesReader {
  readonly cache: ReadCache;
  readonly #connector: KubernetesConnector;
  readonly #credentials: KubernetesCredentials;
  readonly #sessions = new Map<string, KubernetesSession>();
  readonly #clock: Clock;
  #nodes: readonly KubernetesNode[] = [];
  #preferred: string | undefined;
  #creationTime: { readonly of: unknown; readonly at: Promise<number> } | undefined;
  #latest:
    | { readonly key: string; readonly at: number; readonly answer: Promise<Fact<KubernetesObservation>> }
    | undefined;

  constructor(connector: KubernetesConnector, credentials: KubernetesCredentials, clock: Clock) {
    this.#connector = connector;
    this.#credentials = credentials;
    this.#clock = clock;
    this.cache = new ReadCache(clock);
  }

  /** Reads all Nodes and caches the answer briefly, so that a hundred steps polling at once cost one request. */
  read(addresses: readonly string[], signal: AbortSignal): Promise<Fact<KubernetesObservation>> {
    const key = addresses.join(' ');
    const now = monotonic(this.#clock);
    if (this.#latest === undefined || this.#latest.key !== key || now - this.#latest.at >= FRESH_MS) {
      this.#latest = { key, at: now, answer: this.#readUncached(addresses, signal) };
    }
    return this.#latest.answer;
  }

  /** Asks the addresses of the last read again, so that `session` leaves a server that has gone down since. */
  async readAgain(signal: AbortSignal): Promise<void> {
    if (this.#latest?.key) await this.#readUncached(this.#latest.key.split(' '), signal);
  }

  async #readUncached(addresses: readonly string[], signal: AbortSignal): Promise<Fact<KubernetesObservation>> {
    const problems: string[] = [];
    const order = addresses.toSorted(
      (left, right) => Number(right === this.#preferred) - Number(left === this.#preferred),
    );

    for (const address of order) {
      try {
        const value = await this.#ask(address, signal);
        this.#preferred = address;
        return read(value, `Kubernetes API at ${address}`);
      } catch (reason) {
        signal.throwIfAborted();
        problems.push(messageOf(reason));
      }
    }

    return unread(problems[0] ?? 'no configured control plane answers');
  }

  /** Returns the creation time of the cluster that answered last. The result is undefined if none answers. */
  async bornAt(signal: AbortSignal): Promise<number | undefined> {
    const latest = await this.#latest?.answer;
    const session = latest?.kind === 'read' ? this.#sessions.get(latest.value.server) : undefined;
    if (session === undefined) return undefined;
    if (this.#creationTime?.of !== this.#latest)
      this.#creationTime = { of: this.#latest, at: session.bornAt({ signal }) };
    return this.#creationTime?.at;
  }

  /** Returns the full Node from the last read, including fields that an observation omits. */
  nodeNamed(name: string): KubernetesNode | undefined {
    return this.#nodes.find((node) => node.name === name);
  }

  /** Returns the session that answered last, for health checks. */
  session(): KubernetesSession | undefined {
    return this.#preferred === undefined ? undefined : this.#sessions.get(this.#preferred);
  }

  /** Invalidates the cache after a Node was written. */
  expire(): void {
    if (this.#latest !== undefined) this.#latest = { ...this.#latest, at: Number.NEGATIVE_INFINITY };
  }

  close(): void {
    for (const session of this.#sessions.values()) session.close();
    this.#sessions.clear();
  }

  /**
   * Explains why `/readyz` fails at that address. The result is undefined if it passes. Rejects if there is no answer, since a
   * firewall may be the cause.
   */
  async whyNotReady(address: string, signal: AbortSignal): Promise<string | undefined> {
    try {
      await this.#sessionAt(address).ready({ signal, timeoutMs: READY_MS });
      return undefined;
    } catch (reason) {
      const isAnswer = reason instanceof IchorError && !['deadline', 'interrupted'].includes(reason.code);
      if (!isAnswer || /EHOSTUNREACH|EHOSTDOWN|ENETUNREACH/.test(reason.message)) throw reason;
      return reason.message;
    }
  }

  /**
   * Returns the Pods of all control plane components, from the API server at that address. The result is empty if it does not answer. That
   * hides no fault, since a Pod can only show a recovery earlier than Talos reports it.
   */
  mirrorPods(address: string, signal: AbortSignal): Promise<readonly LiveObject[]> {
    const pods = { apiVersion: 'v1', plural: 'pods', namespace: 'kube-system', labelSelector: 'tier=control-plane' };
    const { objects } = this.#sessionAt(address);
    return objects.list(pods, { signal, timeoutMs: READY_MS }).catch(() => []);
  }

  #sessionAt(address: string): KubernetesSession {
    const session =
      this.#sessions.get(address) ??
      readingThrough(
        this.cache,
        this.#connector.connect({ host: address, port: KUBERNETES_API_PORT }, this.#credentials),
      );
    this.#sessions.set(address, session);

    return session;
  }

  async #ask(address: string, signal: AbortSignal): Promise<KubernetesObservation> {
    const session = this.#sessionAt(address);
    const [version, nodes] = await Promise.all([session.version({ signal }), session.nodes({ signal })]);
    this.#nodes = nodes;
    return { version, server: address, nodes: nodes.map(observationOf) };
  }
}

/**
 * Finds a machine's Node. Matches by name, since Talos registers the Node under the hostname, or by address if hostnames differ from the spec. If
 * names were swapped in the file, the Node with that name belongs to another machine. After a rename the old Node keeps the address, so the boot
 * id identifies the current Node.
 */
export function kubernetesNodeOf(
  spec: MachineSpec,
  observed: Fact<KubernetesObservation>,
  reachedAt?: string,
  bootId?: string,
): Fact<KubernetesNodeObservation | null> {
  if (observed.kind === 'unread') return observed;

  const nodes = observed.value.nodes;
  const at = (ip: string | undefined): KubernetesNodeObservation | undefined =>
    ip === undefined ? undefined : nodes.find(({ internalIps }) => internalIps.includes(ip));
  const named = nodes.find(({ name }) => name === spec.name);
  const ofBoot = nodes.filter(
    (node) => bootId !== undefined && hasReportedInBoot(node, bootId) && node.internalIps.includes(reachedAt ?? ''),
  );

  // A hostname that was changed without a reboot leaves two Nodes of this boot.
  const twin = named?.ready === false ? ofBoot.find(({ ready }) => ready) : undefined;
  const current = bootId !== undefined && hasReportedInBoot(named, bootId) ? twin : ofBoot[0];
  if (current !== undefined) return read(current, observed.source);

  const there = at(reachedAt);
  const isNamed = there?.ready !== true || named?.internalIps.includes(reachedAt ?? '') === true;

  // The address where the machine was reached takes precedence over its configured address.
  const node = (isNamed ? named : there) ?? there ?? at(wantedIp(spec));
  return read(node ?? null, observed.source);
}

/** Returns whether the Node's kubelet has reported from this boot. For a container, the kubelet knows only the kernel's part of the boot id. */
export function hasReportedInBoot(node: KubernetesNodeObservation | undefined, bootId: string): boolean {
  return node?.bootId === bootId.split('@')[0];
}

export function observationOf(node: KubernetesNode): KubernetesNodeObservation {
  const ready = isTrue(node.conditions, 'Ready');
  const condition = node.conditions.find((candidate) => candidate.type === 'Ready');
  const cordonedBy = node.annotations[CORDONED_BY];
  const taints = node.taints.flatMap(({ key, effect }) =>
    effect === 'PreferNoSchedule' || key.startsWith('node.kubernetes.io/') ? [] : key,
  );
  const formerPlace = parsePreviousAddress(node.annotations);
  const cordonedAt = node.writers['unschedulable']?.at;
  const why = condition === undefined ? 'it has no Ready condition yet' : condition.message || condition.reason;

  return {
    name: node.name,
    internalIps: node.internalIps,
    kubelet: node.kubeletVersion,
    bootId: node.bootId,
    systemUuid: node.systemUuid,
    machineId: node.machineId,
    installer: installerRecordOf(node.annotations),
    aftereffects: parseAftereffects(node.annotations),
    tailscaleKept: parseKeptFlags(node),
    grubFallback: parseGrubFallback(node.annotations),
    upgradedFrom: parseUpgradedFrom(node.annotations),
    ready,
    why: ready ? undefined : why,
    // The kubelet says `container runtime network not ready: NetworkReady=false reason:NetworkPluginNotReady
    // message:…cni plugin not initialized`.
    waitsForCni:
      !ready &&
      /NetworkPluginNotReady|cni plugin not initialized|cni config uninitialized/i.test(condition?.message ?? ''),
    schedulable: !node.unschedulable,
    cordonedBy,
    isCordonedByTalos: CORDONED_BY_TALOS in node.annotations ? true : undefined,
    areGatesDue: GATES_DUE in node.annotations || COMMANDS_DUE in node.annotations ? true : undefined,
    formerPlace,
    isControlPlane: 'node-role.kubernetes.io/control-plane' in node.labels ? true : undefined,
    taints: taints.length === 0 ? undefined : taints,
    cordonedAt: node.unschedulable && cordonedAt !== undefined ? cordonedAt : undefined,
    hasDiskPressure: isTrue(node.conditions, 'DiskPressure') || undefined,
  };
}
