import { openBundle } from '../../app/credentials/secrets.ts';
import { askNodes, type NodeAnswers } from '../../app/nodes/ask-nodes.ts';
import { decimalSize } from '../../base/byte-size.ts';
import { IchorError } from '../../base/errors.ts';
import { readMemberReport, type MemberReport } from '../../observe/facts/etcd-report.ts';
import { describeAlarm } from '../../observe/symptoms/etcd.ts';
import { controlPlanes } from '../../spec/model.ts';
import { requireCluster } from '../cluster-file.ts';
import type { IchorContext } from '../context.ts';
import { Exit } from '../failure.ts';
import { printJson, printProse } from '../output.ts';
import { renderTable } from '../terminal/table.ts';
import { openEnvironment } from '../world.ts';
import type { AlarmsFlags, EtcdFlags } from './etcd.ts';

export async function runEtcdStatus(this: IchorContext, flags: EtcdFlags): Promise<void> {
  const { answers, silent } = await readMembers(this, flags);
  // Members are queried at slightly different times, so a lag of a few entries is normal.
  const newest = Math.max(...answers.map(({ raftIndex }) => raftIndex));
  const members = answers.map((member) => ({ ...member, lag: newest - member.appliedIndex }));
  const alarms = alarmsOf(answers);
  const problems = [
    ...silent.map(({ node, why }) => `${node} does not answer: ${why}.`),
    ...answers.flatMap(({ node, errors }) => errors.map((error) => `${node}: ${error}.`)),
    ...alarms.map(alarmText),
  ];
  const advice = alarms.length > 0 ? [] : adviceFor(answers);

  if (flags.output === 'json') printJson(this, { members, silent, alarms, advice });
  else {
    const rows = members.map(({ node, id, role, version, sizeBytes, usedBytes, quotaBytes, lag }) => [
      node,
      id,
      role,
      version,
      decimalSize(sizeBytes),
      decimalSize(usedBytes),
      `${Math.round((100 * sizeBytes) / quotaBytes)}% of ${decimalSize(quotaBytes)}`,
      String(lag),
    ]);
    const table = renderTable(['NODE', 'MEMBER', 'ROLE', 'ETCD', 'SIZE', 'IN USE', 'QUOTA', 'LAG'], rows);
    printProse(this, [table, ...problems, ...advice].join('\n\n'));
  }

  if (problems.length > 0) throw new Exit(3);
}

export async function runEtcdAlarms(this: IchorContext, flags: AlarmsFlags): Promise<void> {
  if (flags.clear) {
    const { operations, runOperation } = await import('../cluster/run-operation.ts');
    return runOperation(this, flags, operations.clearAlarms());
  }

  const alarms = alarmsOf((await readMembers(this, flags)).answers);
  if (flags.output === 'json') printJson(this, { alarms });
  else printProse(this, alarms.length === 0 ? 'etcd has no alarms.' : alarms.map(alarmText).join('\n\n'));
  if (alarms.length > 0) throw new Exit(3);
}

async function readMembers(context: IchorContext, flags: EtcdFlags): Promise<NodeAnswers<MemberReport>> {
  const cluster = await requireCluster(context, flags.file);
  const target = {
    cluster,
    bundle: await openBundle(context, cluster),
    environment: openEnvironment(context, flags),
    at: flags.at,
  };
  const read = await askNodes(context, target, controlPlanes(cluster), ({ name }, session) =>
    readMemberReport(name, session, { signal: context.signal }),
  );
  if (read.answers.length > 0) return read;

  throw new IchorError(
    'unreachable',
    `no member of etcd answers: ${read.silent.map(({ node, why }) => `${node}: ${why}`).join('; ')}`,
    {
      hint: '`ichor status` shows the state of the control planes.',
    },
  );
}

type Alarm = MemberReport['alarms'][number] & { readonly node?: string };

/** Deduplicates alarms, since each member reports those of the whole cluster. */
function alarmsOf(members: readonly MemberReport[]): readonly Alarm[] {
  const all = new Map(
    members.flatMap(({ alarms }) => alarms.map((one) => [`${one.alarm} ${one.member}`, one] as const)),
  );
  return [...all.values()].map((one) => ({ ...one, node: members.find(({ id }) => id === one.member)?.node }));
}

function alarmText({ alarm, member, node = `member ${member}` }: Alarm): string {
  const { message, hint } = describeAlarm(alarm);
  return `${node}: ${message}.\n  hint: ${hint}`;
}

/** The minimum saving that justifies pausing a member for defragmentation. */
const MIN_DEFRAG_GAIN_BYTES = 50e6;
const NEAR_QUOTA = 0.8;

function adviceFor(members: readonly MemberReport[]): readonly string[] {
  const named = (test: (member: MemberReport) => boolean): string =>
    members.flatMap((one) => (test(one) ? one.node : [])).join(', ');
  const full = named(({ usedBytes, quotaBytes }) => usedBytes > NEAR_QUOTA * quotaBytes);
  if (full !== '')
    return [
      `The etcd data on ${full} is near the quota, at which all writes stop. Delete objects, or raise \`quota-backend-bytes\` in \`cluster.etcd.extraArgs\`.`,
    ];

  const sparse = named(
    ({ sizeBytes, usedBytes, quotaBytes }) =>
      sizeBytes > NEAR_QUOTA * quotaBytes ||
      (sizeBytes > 2 * usedBytes && sizeBytes - usedBytes > MIN_DEFRAG_GAIN_BYTES),
  );

  return sparse === ''
    ? []
    : [`The etcd database file on ${sparse} is much larger than its data. \`ichor etcd defrag\` shrinks it.`];
}
