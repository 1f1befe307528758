import { userInfo } from 'node:os';
import {
  ACCESS_SECRET,
  deploymentObjects,
  ENVIRONMENT_SECRET,
  FILES_SECRET,
  SSH_SECRET,
  type DeploymentOptions,
} from '../../app/watch/deployment.ts';
import { IchorError } from '../../base/errors.ts';
import { kubernetesYaml } from '../../kubernetes/yaml.ts';
import { openWebhooks } from '../../server/alerts/webhook.ts';
import type { IchorContext } from '../context.ts';
import { print } from '../output.ts';
import { renderWatchUnit } from '../terminal/service-recipe.ts';
import type { ExportDeploymentFlags } from './export-deployment.ts';
import { watchCommand } from './watch.ts';
import { ownCommand } from '../../base/executable.ts';
import { shellWord } from '../../base/shell-word.ts';
import { visibleText } from '../../base/visible-text.ts';
import { openHeartbeat } from '../../server/alerts/heartbeat.ts';
import { refuseAccessConflicts } from '../cluster/examined-cluster.ts';
import { refuseFlagsOfFiles } from '../cluster/watched-cluster.ts';

export function runExportDeployment(this: IchorContext, flags: ExportDeploymentFlags, ...words: string[]): void {
  const given = validateWatchFlags(words);
  // The result is unused. This call throws if a secret webhook URL was given on the command line.
  openWebhooks(
    this,
    flagValues('webhook', words).filter((value) => /^([a-z]+=)?https?:/.test(value)),
  );
  for (const place of flagValues('heartbeat', words).filter((value) => !/^(env|file):(?!https?:)/.test(value)))
    openHeartbeat(this, place);
  refuseUnusable(flags, given, words);

  const { image, namespace = 'ichor', replicas = 2, volume } = flags;
  if (flags.for === 'systemd') return print(this, buildSystemdUnit(this, flags, words));
  if (image === undefined)
    throw new IchorError('invalid-input', '--image is missing', {
      hint: 'Ichor publishes no image. Build the Containerfile of its repository, push it, and pass it with --image.',
    });

  if (given.includes('listen'))
    throw new IchorError('invalid-input', 'the manifests set --listen, and their probes and Service depend on it', {
      hint: 'Remove --listen.',
    });

  const deploymentOptions = {
    image,
    namespace,
    replicas,
    volume,
    words: withMountedConfigs(words),
    filesSecret: given.includes('git') ? undefined : given.includes('talosconfig') ? ACCESS_SECRET : FILES_SECRET,
    mountsSshKey: flagValues('git', words).some((url) => /^(?:ssh:\/\/|[^/:]+:(?!\/\/))/.test(url)),
    hasTls: given.includes('tls-cert'),
  };
  const header = given.includes('talosconfig') ? accessComment(namespace, words) : headerComment(deploymentOptions);
  const documents = deploymentObjects(deploymentOptions).map(kubernetesYaml);

  return print(this, [header, ...documents].join('---\n').trimEnd());
}

/** Refuses what would make the service exit at once, over and over. */
function refuseUnusable({ volume }: ExportDeploymentFlags, given: readonly string[], words: readonly string[]): void {
  const [talosconfig] = flagValues('talosconfig', words);
  const dependent = Object.fromEntries(
    ['context', 'endpoints', 'kubeconfig'].map((name) => [name, flagValues(name, words)[0]]),
  );
  const file = words.find(
    (word, at) => /\.ya?ml$/.test(word) && !word.startsWith('--') && !words[at - 1]?.startsWith('--'),
  );
  refuseAccessConflicts({ ...dependent, talosconfig, file });
  refuseFlagsOfFiles(given);

  if (given.includes('test-alert'))
    throw new IchorError('invalid-input', '--test-alert exits at once, so a service cannot run with it', {
      hint: 'Remove --test-alert.',
    });

  if (talosconfig !== undefined && volume !== undefined)
    throw new IchorError('invalid-input', '--volume holds backups, and `ichor watch --talosconfig` takes none', {
      hint: 'Remove --volume.',
    });
}

/** The flags whose files are in the Secret `ACCESS_SECRET`, each under the name of its flag. */
const CLIENT_CONFIGS = ['talosconfig', 'kubeconfig'];

function withMountedConfigs(words: readonly string[]): readonly string[] {
  return words.map((word, at) => {
    const joined = CLIENT_CONFIGS.find((name) => word.startsWith(`--${name}=`));
    if (joined !== undefined) return `--${joined}=${joined}`;

    return CLIENT_CONFIGS.find((name) => words[at - 1] === `--${name}`) ?? word;
  });
}

function accessComment(namespace: string, words: readonly string[]): string {
  const create = `#   kubectl --namespace ${namespace} create secret generic`;
  const files = CLIENT_CONFIGS.flatMap((name) =>
    flagValues(name, words).map((path) => `--from-file ${shellWord(visibleText(`${name}=${path}`))}`),
  );

  return [
    '# Replicas of `ichor watch`, from `ichor export deployment`. Apply this to another cluster than the watched one, and create:',
    '# - their environment: the URLs of the webhooks and the heartbeat, if any',
    `${create} ${ENVIRONMENT_SECRET} --from-env-file ichor.env`,
    '# - the client configs, which must refer to no other file',
    `${create} ${ACCESS_SECRET} ${files.join(' ')}`,
    '',
  ].join('\n');
}

function buildSystemdUnit(context: IchorContext, flags: ExportDeploymentFlags, words: readonly string[]): string {
  const other = (['image', 'namespace', 'replicas', 'volume'] as const).find((name) => flags[name] !== undefined);
  if (other !== undefined)
    throw new IchorError('invalid-input', `--${other} applies only to Kubernetes`, {
      hint: 'Omit this flag with --for systemd.',
    });

  const kept = ['PATH', 'XDG_STATE_HOME', 'XDG_CACHE_HOME', 'XDG_CONFIG_HOME'];
  const ofStore = ['ICHOR_STORE', 'ICHOR_STORE_KUBECONFIG', 'ICHOR_STORE_CONTEXT'];

  return renderWatchUnit({
    command: [...ownCommand(), 'watch', ...words],
    folder: context.cwd,
    user: userInfo().username,
    variables: [
      `HOME=${context.homeDir}`,
      ...[...kept, ...ofStore].flatMap((name) => (context.env[name] ? `${name}=${context.env[name]}` : [])),
    ],
  });
}

/** Validates the arguments for `ichor watch`, and returns the flag names. Otherwise a typo would show up only as a crash loop. */
function validateWatchFlags(words: readonly string[]): readonly string[] {
  if (words.some((word) => /:\/\/[^/]*:[^/]*@|https?:\/\/[^/]*@/.test(word)))
    throw new IchorError('invalid-input', 'an argument of `ichor watch` has credentials in its URL', {
      hint: 'Other users can read a command line. Set the credentials in ICHOR_GIT_USERNAME and ICHOR_GIT_PASSWORD.',
    });

  const names = words.flatMap((word) => /^--([^=]+)/.exec(word)?.[1] ?? []);
  const camel = (name: string): string => name.replaceAll(/-(.)/g, (_, letter: string) => letter.toUpperCase());
  const unknown = names.find((name) => !watchCommand.usesFlag(camel(name), 'allow-kebab-for-camel'));
  if (unknown === undefined) return names;

  throw new IchorError('invalid-input', `\`ichor watch\` has no flag --${unknown}`, {
    hint: '`ichor watch --help` lists the valid flags.',
  });
}

function flagValues(flag: string, words: readonly string[]): readonly string[] {
  return words.flatMap((word, at) =>
    words[at - 1] === `--${flag}` ? word : word.startsWith(`--${flag}=`) ? word.slice(flag.length + 3) : [],
  );
}

function headerComment({ namespace, filesSecret, mountsSshKey, volume }: DeploymentOptions): string {
  const create = `#   kubectl --namespace ${namespace} create secret generic`;
  return [
    '# Replicas of `ichor watch`, from `ichor export deployment`. Apply this, and create:',
    '# - their environment: SOPS_AGE_KEY, and any logins for Git, S3 and webhooks',
    `${create} ${ENVIRONMENT_SECRET} --from-env-file ichor.env`,
    ...(filesSecret !== undefined
      ? ['# - the cluster files and their secrets', `${create} ${FILES_SECRET} --from-file DIRECTORY`]
      : []),
    ...(mountsSshKey
      ? [
          "# - the SSH key for Git, and the server's host key",
          `${create} ${SSH_SECRET} --from-file identity=KEY --from-file known_hosts`,
        ]
      : []),
    volume === undefined
      ? '# There is no volume: backups and upgrades of control planes need an S3 bucket in `backup.to`.'
      : `# - the PersistentVolumeClaim ${volume}, with ReadWriteMany`,
    '',
  ].join('\n');
}
