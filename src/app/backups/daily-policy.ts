/** Decides whether this computer takes the daily etcd backup of a cluster without backup settings. */
import { IchorError } from '../../base/errors.ts';
import { textField } from '../../base/record.ts';
import type { DailyBackups } from '../../health/gather/protection.ts';
import type { Cluster } from '../../spec/model.ts';
import { backupRecipients } from '../credentials/secrets.ts';
import type { Environment } from '../environment/environment.ts';
import type { Host } from '../environment/host.ts';

/** Most CI services set `CI`. Azure Pipelines, Jenkins, TeamCity and CodeBuild set only their own variable. */
const CI_VARIABLES = ['CI', 'GITHUB_ACTIONS', 'TF_BUILD', 'JENKINS_URL', 'TEAMCITY_VERSION', 'CODEBUILD_BUILD_ID'];

/** Returns undefined if the cluster file has backup settings, which then decide alone. */
export async function dailyBackupPolicy(
  host: Host,
  cluster: Cluster,
  environment: Pick<Environment, 'volume' | 'isStateLostWithPod'>,
): Promise<DailyBackups | undefined> {
  if (hasBackupSettings(cluster)) return undefined;

  if (cluster.running !== undefined) return 'no-file';
  if (!(await canEncrypt(host, cluster))) return 'no-key';
  if (isCi(host.env)) return 'ci';

  const isInPod = textField(host.env, 'KUBERNETES_SERVICE_HOST') !== undefined;
  const hasVolume = environment.volume !== undefined || environment.isStateLostWithPod === false;

  return isInPod && !hasVolume ? 'pod' : 'taken';
}

/** `recipients` alone does not count: it says nothing of where and when, and a bundle without an age key needs it for any backup. */
function hasBackupSettings({ backup, features }: Cluster): boolean {
  const { to, s3 = {}, retention, everyMs, maxAgeMs } = backup ?? {};

  return (
    (to ?? retention ?? everyMs ?? maxAgeMs) !== undefined ||
    Object.keys(s3).length > 0 ||
    features.some(({ name }) => name === 'etcd-backup')
  );
}

async function canEncrypt(host: Host, cluster: Cluster): Promise<boolean> {
  try {
    return (await backupRecipients(host, cluster)).length > 0;
  } catch (reason) {
    if (reason instanceof IchorError) return false;
    throw reason;
  }
}

function isCi(env: Host['env']): boolean {
  return CI_VARIABLES.some((name) => !/^(|0|false|no)$/i.test(env[name] ?? ''));
}
