/**
 * All control planes know the same etcd members, all of them voters, and the members are exactly the control planes. Talos checks
 * this in two steps ("etcd members to be consistent", "… to be control plane nodes").
 */
import { majorityOf } from '../../base/majority.ts';
import { counted } from '../../base/plural.ts';
import { ETCD_ANSWER_MS } from '../../observe/symptoms/etcd.ts';
import { hostOfUrl } from '../../spec/ip.ts';
import { isTalosError } from '../../talos-api/errors.ts';
import { formatEtcdMemberId } from '../../talos-api/etcd-id.ts';
import type { EtcdMember } from '../../talos-api/port.ts';
import {
  failed,
  notChecked,
  succeeded,
  type HealthCheck,
  type HealthInput,
  type OpenNode,
  type Verdict,
} from '../check.ts';
import { askEach, controlPlaneNodes } from '../every-node.ts';
import { TALOS_API_CONDITION_TITLE, undecided, unreachableNames } from '../combined-verdict.ts';

export const etcdMembers: HealthCheck = {
  name: 'etcd-members',
  title: 'every control plane is a voting etcd member',
  stage: 'talos-api',
  check,
};

async function check(input: HealthInput): Promise<Verdict> {
  const planes = controlPlaneNodes(input);
  const nodes = planes.filter(({ kind }) => kind === 'open');

  // Members cannot be listed without quorum.
  if (nodes.length < majorityOf(planes.length)) return notChecked(TALOS_API_CONDITION_TITLE);

  const answers = await askEach(input, nodes, (node) => membersOn(node, input.signal));
  const lists: (readonly EtcdMember[])[] = [];

  for (const answer of answers) {
    const { name } = answer.node.spec;
    if (answer.kind === 'unasked') return failed(`${name}: ${answer.why}`);
    if (answer.value === 'learner')
      return failed(`${name} is still a learner, and will be promoted automatically before the next member joins`);
    lists.push(answer.value);
  }

  const [first = []] = lists;
  const evidence = first.map(
    (member) =>
      `${member.hostname || '(not started)'} ${formatEtcdMemberId(member.id)}${member.isLearner ? ' learner' : ''}`,
  );
  const separateIndex = lists.findIndex((list) => !list.some(({ id }) => first.some((member) => member.id === id)));
  if (separateIndex > 0)
    return failed(
      `${answers[0]?.node.spec.name} and ${answers[separateIndex]?.node.spec.name} belong to separate etcd clusters. \`ichor plan\` shows which one to keep`,
      evidence,
    );

  if (lists.some((list) => memberListKey(list) !== memberListKey(first)))
    return failed('the control planes disagree about who is a member', evidence);

  const staying = first.filter(({ hostname }) => input.pending?.removedNodes.includes(hostname) !== true);
  return compareMembersWithSpec(input, staying, evidence);
}

/** Lists the etcd members that this node knows. Returns `learner` for a learner, since learners refuse that call. */
async function membersOn({ session }: OpenNode, signal: AbortSignal): Promise<readonly EtcdMember[] | 'learner'> {
  try {
    return await session.etcdMemberList({ local: true }, { signal, timeoutMs: ETCD_ANSWER_MS });
  } catch (reason) {
    signal.throwIfAborted();
    // `etcdserver: rpc not supported for learner`
    if (isTalosError(reason, 'not-available-yet')) return 'learner';
    throw reason;
  }
}

function compareMembersWithSpec(
  input: HealthInput,
  members: readonly EtcdMember[],
  evidence: readonly string[],
): Verdict {
  const planes = controlPlaneNodes(input);
  const learner = members.find((member) => member.isLearner);
  if (learner) return failed(`${learner.hostname || 'a member that has not started'} is a learner`, evidence);

  const addresses = new Set(planes.flatMap((node) => (node.kind === 'open' ? [node.address] : [])));
  const names = new Set(planes.map((node) => node.spec.name));
  const unlisted = members.find(
    (member) => !names.has(member.hostname) && !member.peerUrls.some((url) => addresses.has(hostOfUrl(url))),
  );
  if (unlisted)
    return failed(
      `member ${unlisted.hostname || unlisted.peerUrls.join(', ')} is not a control plane in the cluster file`,
      evidence,
    );

  const silent = unreachableNames(planes);
  if (silent.length > 0 && members.length <= planes.length) return undecided(silent, planes.length, evidence);
  if (members.length !== planes.length)
    return failed(`etcd has ${members.length} members, but the file has ${planes.length} control planes`, evidence);

  return succeeded(counted(members.length, 'voter'), evidence);
}

function memberListKey(members: readonly EtcdMember[]): string {
  return members
    .map((member) => `${member.id}/${member.hostname}/${member.isLearner}`)
    .toSorted()
    .join(' ');
}
