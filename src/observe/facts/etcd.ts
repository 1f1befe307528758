/**
 * Reads a control plane's etcd state. A bootstrap is safe only if there is no etcd, as opposed to one that does not answer, so `none` requires
 * proof that there is no data.
 */
import { messageOf } from '../../base/errors.ts';
import { ETCD_ANSWER_MS, isLeaderless } from '../symptoms/etcd.ts';
import { isTalosError, TalosApiError } from '../../talos-api/errors.ts';
import { alarmsIn, isAlarm } from '../../talos-api/etcd-alarms.ts';
import { formatEtcdMemberId } from '../../talos-api/etcd-id.ts';
import type { CallOptions, EtcdMemberStatus, ServiceInfo, TalosNodeSession } from '../../talos-api/port.ts';
import { ETCD_NOT_STARTED, read, unread, type EtcdMember, type EtcdObservation, type Fact } from './observation.ts';
import { readPartitionLabels } from './disks.ts';
import { readMembership, type Membership } from './etcd-membership.ts';
import { unlessNotPermitted } from '../../base/not-permitted.ts';

/** etcd creates this folder at its first start. Reading it as a file gives "invalid argument" if it exists, and "not found" otherwise. */
const ETCD_DATA = '/var/lib/etcd/member';

/** While etcd has no leader, Kubernetes API requests would time out. The observer skips them and reports this value instead. */
export const NO_QUORUM_FACT: Fact<never> = unread('etcd has lost quorum');

export async function readEtcd(
  session: TalosNodeSession,
  services: readonly ServiceInfo[],
  options: CallOptions,
): Promise<Fact<EtcdObservation>> {
  const etcd = services.find((service) => service.id === 'etcd');
  if (etcd?.state === 'Running') return read(await askMember(session, etcd, options), 'EtcdStatus, EtcdMemberList');

  const membership = await readMembership(session, options);
  if (membership !== undefined) return factOfMembership(membership, etcd);

  return etcd === undefined ? unread('its etcd service has not been set up yet') : checkForData(session, etcd, options);
}

/** Only two phases prove that the node has no data. In every other known phase it counts as a member. */
function factOfMembership(
  { phase, memberId, error }: Membership,
  etcd: ServiceInfo | undefined,
): Fact<EtcdObservation> {
  const from = 'EtcdMembershipStatuses';
  const service = etcd?.state ?? ETCD_NOT_STARTED;
  const silent = (why: string): Fact<EtcdObservation> =>
    read({ kind: 'silent', service, why: error === '' ? why : `${why}: ${error}` }, from);

  switch (phase) {
    case 'preparing':
      return unread('etcd is still waiting for its volume or certificates');
    case 'joining':
      return memberId === ''
        ? read({ kind: 'none', service, problem: error || undefined }, from)
        : silent('Talos is removing its interrupted etcd learner');
    case 'learner':
    case 'member':
      return silent(
        `the node is an etcd ${phase}, but the service state is ${etcd === undefined ? service : stateText(etcd)}`,
      );
    case 'leaving':
      return silent('it is leaving etcd');
    case 'left':
      return read({ kind: 'none', service, hasLeft: true }, from);
    default:
      return unread(`its etcd is in the phase "${phase}", which Ichor does not know`);
  }
}

/** etcd does not run in maintenance mode, but an existing EPHEMERAL partition may hold data that it will use once configured. */
export async function readEtcdInMaintenance(
  session: TalosNodeSession,
  options: CallOptions,
): Promise<Fact<EtcdObservation>> {
  const labels = await readPartitionLabels(session, options);
  if (labels.includes('EPHEMERAL'))
    return unread(
      'its disk has an EPHEMERAL partition, which may hold etcd data; Ichor can check that once the node has its config',
    );
  return read({ kind: 'none', service: ETCD_NOT_STARTED }, 'DiscoveredVolumes');
}

async function askMember(
  session: TalosNodeSession,
  service: ServiceInfo,
  options: CallOptions,
): Promise<EtcdObservation> {
  const short = { ...options, timeoutMs: ETCD_ANSWER_MS };
  try {
    const status = await session.etcdStatus(short);
    const storage = { storageVersion: storageVersionOf(status) };
    if (isLeaderless(status))
      return {
        kind: 'silent',
        service: service.state,
        why: 'its etcd has no leader',
        isLeaderless: true,
        ...storage,
      };

    // Ask the local member, or a member of another cluster with the same secrets could answer. A learner cannot answer locally.
    const members = await session.etcdMemberList({ local: !status.isLearner }, short);
    const own = members.find((member) => member.id === status.memberId);
    const list = members.map((member): EtcdMember => ({
      id: formatEtcdMemberId(member.id),
      hostname: member.hostname,
      learner: member.isLearner,
      peerUrls: member.peerUrls,
    }));
    const self = {
      id: formatEtcdMemberId(status.memberId),
      hostname: own?.hostname ?? '',
      learner: status.isLearner,
      peerUrls: own?.peerUrls ?? [],
    };
    const healthy = service.health === 'healthy' && status.leaderId !== 0n && status.errors.every(isAlarm);
    const alarms = alarmsIn(status);
    const isRetried = status.isLearner && (await readMembership(session, options)) !== undefined;
    const since = service.events.find((event) => event.state === 'Running')?.atMs;

    return {
      kind: 'member',
      service: service.state,
      healthy,
      self,
      members: list,
      ...storage,
      alarms: alarms.length > 0 ? alarms : undefined,
      learnerSince: status.isLearner && since !== undefined ? since : undefined,
      isPromotionRetried: isRetried || undefined,
    };
  } catch (reason) {
    options.signal?.throwIfAborted();
    return {
      kind: 'silent',
      service: service.state,
      why: isTalosError(reason, 'deadline') ? 'its etcd runs but does not answer' : messageOf(reason),
    };
  }
}

/** Returns the minor whose format the member's data has. A learner may not have received the cluster's version yet. */
export function storageVersionOf({ storageVersion, isLearner }: EtcdMemberStatus): string | undefined {
  return isLearner ? undefined : /^\d+\.\d+/.exec(storageVersion)?.[0];
}

/** Fails as `ETCD_DATA` describes. A reader may not read files, but gets the same answers from a listing. */
async function readDataFolder(session: TalosNodeSession, options: CallOptions): Promise<void> {
  if ((await session.readFile(ETCD_DATA, options).catch(unlessNotPermitted)) !== undefined) return;

  const isThere = (await session.listFiles(ETCD_DATA, options)) !== undefined;
  throw new TalosApiError(isThere ? 'invalid-argument' : 'not-found', ETCD_DATA);
}

async function checkForData(
  session: TalosNodeSession,
  service: ServiceInfo,
  options: CallOptions,
): Promise<Fact<EtcdObservation>> {
  try {
    await readDataFolder(session, options);
  } catch (reason) {
    options.signal?.throwIfAborted();
    if (isTalosError(reason, 'invalid-argument'))
      return read(
        { kind: 'silent', service: service.state, why: `there is etcd data, the service is ${stateText(service)}` },
        ETCD_DATA,
      );

    if (!isTalosError(reason, 'not-found'))
      return unread(`Ichor cannot tell whether there is etcd data: ${messageOf(reason)}`);

    // "Not found" proves nothing until the data volume is mounted.
    if (hasVolumes(service)) return read(noDataObservation(service), `service etcd, ${ETCD_DATA}`);

    return unread(`its etcd service is ${service.state}, so its data cannot be seen yet`);
  }
  return read({ kind: 'silent', service: service.state, why: `there is something at ${ETCD_DATA}` }, ETCD_DATA);
}

function stateText({ state, events }: ServiceInfo): string {
  const problem = state === 'Failed' ? events.at(-1)?.message : undefined;
  return problem === undefined ? state : `${state}: ${problem}`;
}

function noDataObservation({ state, events }: ServiceInfo): EtcdObservation {
  const hasRun = events.some((event) => event.state === 'Running');
  const problem = state === 'Failed' ? events.at(-1)?.message : undefined;

  return {
    kind: 'none',
    service: state,
    hasLeft: state === 'Finished' && hasRun ? true : undefined,
    problem,
  };
}

/** Returns true once etcd's volumes are ready. The service reaches the state Preparing only after "Waiting for volumes". */
function hasVolumes(service: ServiceInfo): boolean {
  return service.state === 'Preparing' || service.events.some((event) => event.state === 'Preparing');
}
