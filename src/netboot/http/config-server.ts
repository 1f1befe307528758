/**
 * Serves machine configs: Talos' RFC 8628 device flow, then one download with the resulting token (decision 10). Requests and responses are
 * plain data; `listener.ts` handles the network.
 */
import { messageOf } from '../../base/errors.ts';
import type { Clock, Random } from '../../base/system.ts';
import type { ConfigServerEvent, ConfigServerFact } from './event.ts';
import { jsonAnswer, textAnswer, type Answer, type ConfigRequest } from './exchange.ts';
import { Grants, type Grant } from './grants.ts';
import { machineFrom, type RequestingMachine } from './machine.ts';
import { DeviceRequests, REQUEST_LIFETIME_MS, type DeviceRequest } from './requests.ts';
import { isArmed, isGivenTo, applyDeliveryEvent, type DeliveryState, type DeliveryStates } from './delivery-state.ts';

/** The cluster file, as it is at the moment of the request. */
export interface ConfigSource {
  find(machine: RequestingMachine): Promise<FoundNode>;
  /** Renders the complete machine config. Rejects if the config has errors. */
  render(node: string): Promise<string>;
}

export type FoundNode = KnownNode | { readonly kind: 'none'; readonly why: string };

interface KnownNode {
  readonly kind: 'node';
  readonly node: string;
  /** The MACs listed in the cluster file. */
  readonly macs: readonly string[];
}

export interface ConfigServerOptions {
  readonly source: ConfigSource;
  readonly clock: Clock;
  readonly random: Random;
  /** A document without secrets that puts Talos in maintenance mode. */
  readonly maintenance: string;
  /** State of an earlier server: windows that are still open, and nodes that got their config. */
  readonly deliveries?: DeliveryStates;
  /** Reads the current state shared by all servers of the cluster. Absent if this is the only server. */
  latest?(): Promise<DeliveryStates>;
  /** True if servers on other computers use the same records. In that case, no config is sent while `latest` fails. */
  readonly isShared?: boolean;
  /**
   * True if `installed` will be called for each installed node. A machine may then refetch its config until it is installed; otherwise the
   * config is served once.
   */
  readonly tracksInstalls?: boolean;
  /** Resolves once the event is stored. The server waits for this before it sends anything. */
  emit(event: ConfigServerEvent): Promise<void>;
}

export interface ConfigServer {
  answer(httpRequest: ConfigRequest): Promise<Answer>;
  /** Approves the machine that shows this code, either for its config or for maintenance mode. Returns false if the code is unknown. */
  approve(userCode: string, verdict: 'config' | 'maintenance'): boolean;
  /** Arms the node for `ms`: the next machine that identifies as this node gets the config, once. */
  arm(node: string, ms: number): Promise<void>;
  /** Records that the node was observed running from its disk. */
  installed(node: string): Promise<void>;
  /** Reloads which nodes other servers have armed or served. */
  refresh(): Promise<void>;
  isArmed(node: string): boolean;
}

/** The default interval of RFC 8628. Faster requests are not refused: Go's client asks twice each time (x/oauth2 internal/token.go). */
const INTERVAL_S = 5;
/** Minimum interval between refreshes while machines poll. The state is always refreshed before a config is sent. */
const REFRESH_MS = 1_000;

export function createConfigServer(options: ConfigServerOptions): ConfigServer {
  const core = new ConfigServerCore(options);
  return {
    answer: (httpRequest) => core.answer(httpRequest),
    approve: (userCode, verdict) => core.approve(userCode, verdict),
    arm: (node, ms) => core.arm(node, ms),
    installed: (node) => core.installed(node),
    refresh: async () => void (await core.refresh()),
    isArmed: (node) => core.isArmed(node),
  };
}

class ConfigServerCore {
  readonly #options: ConfigServerOptions;
  readonly #requests: DeviceRequests;
  readonly #grants: Grants;
  #deliveries: DeliveryStates;
  #refreshedAt = -Infinity;

  constructor(options: ConfigServerOptions) {
    this.#options = options;
    this.#requests = new DeviceRequests(options.random);
    this.#grants = new Grants(options.random);
    this.#deliveries = options.deliveries ?? new Map();
  }

  async answer(httpRequest: ConfigRequest): Promise<Answer> {
    switch (`${httpRequest.method} ${httpRequest.path}`) {
      case 'POST /device/code':
        return this.#begin(httpRequest);
      case 'POST /token':
        return this.#poll(httpRequest);
      case 'GET /config':
        return this.#serve(httpRequest);
      case 'GET /device':
        return textAnswer(200, 'Type the code into the terminal in which `ichor serve config` runs.\n');
      default:
        return textAnswer(404, 'Nothing is here.\n');
    }
  }

  approve(userCode: string, verdict: 'config' | 'maintenance'): boolean {
    const request = this.#requests.findByUserCode(userCode, this.#now());
    if (request !== undefined) request.verdict = verdict;
    return request !== undefined;
  }

  arm(node: string, ms: number): Promise<void> {
    return this.#emit({ kind: 'armed', node, until: this.#now() + ms });
  }

  isArmed(node: string): boolean {
    return isArmed(this.#deliveries.get(node), this.#now());
  }

  /** Reloads the delivery state. Returns false if shared records could not be read, so another server may already have sent a config. */
  async refresh(): Promise<boolean> {
    this.#refreshedAt = this.#now();
    // If the read fails, keep the last known state.
    const latest = await this.#options.latest?.().catch(() => undefined);
    if (latest !== undefined) this.#deliveries = latest;
    return latest !== undefined || this.#options.isShared !== true;
  }

  async installed(node: string): Promise<void> {
    await this.refresh();
    const delivery = this.#deliveries.get(node);
    if (delivery !== undefined && delivery.isInstalled !== true) await this.#emit({ kind: 'installed', node });
  }

  #begin(httpRequest: ConfigRequest): Answer {
    const request = this.#requests.begin(machineFrom(httpRequest), this.#now());
    if (request === undefined) return textAnswer(503, 'Too many concurrent requests.\n');

    return jsonAnswer(200, {
      device_code: request.deviceCode,
      user_code: request.userCode,
      verification_uri: `${httpRequest.origin}/device`,
      expires_in: REQUEST_LIFETIME_MS / 1000,
      interval: INTERVAL_S,
    });
  }

  async #poll({ form }: ConfigRequest): Promise<Answer> {
    const request = this.#requests.find(form.get('device_code') ?? '', this.#now());
    if (request === undefined) return jsonAnswer(400, { error: 'expired_token' });

    const decision = await this.#decide(request);
    if ('why' in decision) {
      await this.#reportWaiting(request, decision);
      return jsonAnswer(400, { error: 'authorization_pending' });
    }

    this.#requests.end(request);
    const { machine, node, by } = decision;
    const token = this.#grants.issueToken(decision, this.#now());
    await this.#emit(
      node === undefined ? { kind: 'to-maintenance', machine } : { kind: 'approved', machine, node, by },
    );

    return jsonAnswer(200, { access_token: token, token_type: 'Bearer' });
  }

  async #decide({ machine, verdict }: DeviceRequest): Promise<Grant | WaitReason> {
    if (verdict === 'maintenance') return { machine, config: this.#options.maintenance, by: 'code' };

    const { source } = this.#options;
    try {
      const found = await source.find(machine);
      if (found.kind === 'none') return { why: found.why };

      const { node } = found;
      // Throttle refreshes, since many machines poll every few seconds.
      if (this.#now() - this.#refreshedAt >= REFRESH_MS) await this.refresh();
      const approvalReason = verdict === 'config' ? undefined : this.#whyNeedsApproval(machine, found);
      if (approvalReason !== undefined) return { node, why: approvalReason };

      return { machine, node, config: await source.render(node), by: verdict === undefined ? 'window' : 'code' };
    } catch (reason) {
      // The cluster file may be invalid while it is being edited. The machine will retry.
      return { why: messageOf(reason) };
    }
  }

  /** The reason why a known machine needs manual approval, if any. */
  #whyNeedsApproval(machine: RequestingMachine, { node, macs }: KnownNode): string | undefined {
    const { neighbour, neighbourError } = machine;
    const delivery = this.#deliveries.get(node);
    if (delivery?.isInstalled === true) return `${node} is already installed`;
    if (delivery?.servedAt !== undefined && !this.#mayAskAgain(delivery, machine))
      return `${node} already received its config at ${new Date(delivery.servedAt).toISOString()}`;
    if (!isArmed(delivery, this.#now())) return `${node} is not armed`;
    if (neighbourError !== undefined && macs.length > 0)
      return `Ichor cannot check that the request comes from a NIC of ${node}, because this computer's ARP table cannot be read (${neighbourError})`;
    if (neighbour !== undefined && macs.length > 0 && !macs.includes(neighbour))
      return `its request comes from the MAC ${neighbour}, but ${node} has ${macs.join(', ')}`;

    return undefined;
  }

  #mayAskAgain(delivery: DeliveryState, machine: RequestingMachine): boolean {
    return this.#options.tracksInstalls === true && isGivenTo(delivery, machine);
  }

  /** Reports why the machine is waiting, unless the reason is unchanged. */
  async #reportWaiting(request: DeviceRequest, waiting: WaitReason): Promise<void> {
    if (request.reportedReason === waiting.why) return;
    request.reportedReason = waiting.why;
    await this.#emit({ kind: 'waiting', machine: request.machine, ...waiting });
  }

  async #serve({ bearer, address }: ConfigRequest): Promise<Answer> {
    if (bearer === undefined) {
      await this.#emit({ kind: 'turned-away', address, why: 'its kernel has no talos.config.oauth arguments' });
      return textAnswer(401, 'talos.config.oauth.* is missing\n');
    }

    const grant = this.#grants.take(bearer, this.#now());
    if (!(await this.refresh()) && grant !== undefined) return this.#postpone(bearer, grant);
    if (grant === undefined || this.#isGrantVoid(grant))
      return this.#reject(address, 'its token is already used, has expired, or was issued by an earlier server');

    return this.#send(bearer, grant);
  }

  /**
   * Answers 204 No Content, which makes Talos restart the flow and get a new token. After any other response, Talos retries the same token for
   * three hours with backoff (pkg/download; configloader.ErrNoConfig).
   */
  async #reject(address: string, why: string): Promise<Answer> {
    await this.#emit({ kind: 'turned-away', address, why });
    return { status: 204 };
  }

  /** Answers 503 and keeps the grant, so that Talos retries with the same token. */
  async #postpone(token: string, grant: Grant): Promise<Answer> {
    this.#grants.putBack(token, grant, this.#now());
    const why = 'the state store is unreachable, and another server may already have served this config';
    await this.#emit({ kind: 'turned-away', address: grant.machine.address, why });
    return textAnswer(503, 'Ask again.\n');
  }

  /** Whether the grant is void. If two machines claim the same node, only the first gets the config. */
  #isGrantVoid({ by, node = '', machine }: Grant): boolean {
    const delivery = this.#deliveries.get(node);
    if (by === 'code' || delivery === undefined) return false;
    return delivery.isInstalled === true || (delivery.servedAt !== undefined && !this.#mayAskAgain(delivery, machine));
  }

  async #send(token: string, grant: Grant): Promise<Answer> {
    const { machine, node, config, by } = grant;
    const answer = { status: 200, type: 'application/yaml', body: config } as const;
    if (node === undefined) return answer;

    const isFirst = this.#deliveries.get(node)?.servedAt === undefined;
    await this.#emit({ kind: 'sending', machine, node, by });

    // Another server may be sending this config to another machine right now. The first stored record wins.
    if (!(await this.refresh())) {
      if (isFirst) await this.#emit({ kind: 'not-delivered', machine, node });
      return this.#postpone(token, grant);
    }

    const delivery = this.#deliveries.get(node);
    if (by === 'window' && delivery !== undefined && !isGivenTo(delivery, machine))
      return this.#reject(machine.address, `another machine has already claimed the config of ${node}`);

    return {
      ...answer,
      settled: async (isSent) => {
        if (!isSent) this.#grants.putBack(token, grant, this.#now());
        await this.#emit({ kind: isSent ? 'served' : 'not-delivered', machine, node });
      },
    };
  }

  async #emit(fact: ConfigServerFact): Promise<void> {
    const event = { v: 1, time: this.#now(), ...fact } as const;
    // Updated first, so that requests during the write see the new state.
    this.#deliveries = applyDeliveryEvent(this.#deliveries, event);
    await this.#options.emit(event);
  }

  #now(): number {
    return Math.round(this.#options.clock.now());
  }
}

interface WaitReason {
  readonly node?: string;
  readonly why: string;
}
