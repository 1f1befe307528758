/** The exported Deployment, with the image of the Containerfile, inside the cluster that it manages. It follows docs/guide/replicas.md. */
import { expect, onTestFinished } from 'vitest';
import { generateIdentity } from '../../../src/secrets/age.ts';
import { addressOf } from '../cluster/site.ts';
import { KUBERNETES_VERSIONS } from '../cluster/versions.ts';
import { at, listAt, nodeObject } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';
import { publishIchorImage } from '../service/image.ts';
import { serveGitOverSsh, type SshGit } from '../service/ssh-git.ts';

const PODS = '/api/v1/namespaces/ichor/pods';
const PROGRAMS = 'git --version && helm version && ipmitool -V && ssh -V';

export const deployment: Scenario = {
  name: 'deployment',
  title: 'a replica upgrades its own cluster from Git and is evicted in mid-run; another one finishes the upgrade',
  on: { controlPlanes: 1, workers: 1, kubernetes: KUBERNETES_VERSIONS.older },
  isRealOnly: true,
  minutes: 35,
  async run(lab) {
    const before = lab.file;
    const git = serveGitOverSsh(lab.real);
    onTestFinished(() => git.close());
    lab.edit((file) => Object.assign(file, { scheduling: true }));
    await lab.ichor('apply --yes');
    lab.edit((file) => Object.assign(file, { backup: { every: '24h' } }));
    await deploy(lab, git);

    const first = await podThatLogs(lab, /apply-applied/);
    await podThatLogs(lab, /Took the backup \/backups/);
    expect.soft((await pods(lab)).map(({ node }) => node).sort()).toEqual(lab.nodes);

    await kubectl(lab, 'exec', first, '--', 'sh', '-c', PROGRAMS);

    const kubernetes = `v${KUBERNETES_VERSIONS.newer}`;
    lab.edit((file) => (file.kubernetes = kubernetes));
    const commit = git.repository.commit({ 'cluster.yaml': lab.readFile('cluster.yaml') });

    // The only API server has restarted by then, and with it the replicas' store.
    const evicted = await podThatLogs(lab, /upgrade kube-controller-manager/);
    const evictedLog = await evict(lab, evicted);
    expect.soft(evictedLog).toMatch(/upgrade kube-controller-manager.*The run was interrupted.*"stopped"/s);

    const successor = await podThatLogs(lab, new RegExp(`apply-applied.*${commit}`));

    expect(successor).not.toBe(evicted);
    expect(await lab.witness.get('/version')).toMatchObject({ gitVersion: kubernetes });
    const metrics = await lab.witness.get(`${PODS}/${successor}:9750/proxy/metrics`);
    expect.soft(metrics).toMatch(/^ichor_cluster_healthy.* 1$/m);
    expect.soft((await pods(lab)).map(({ restarts }) => restarts)).toEqual([0, 0]);

    const log = evictedLog + (await logOf(lab, successor));
    expect.soft(log.match(/^.*(?:alert-firing|apply-failed|AGE-SECRET-KEY|Warning:).*$/gm)).toBeNull();

    // The exported PodDisruptionBudget lets Ichor's own drain pass.
    await lab.ichor('reboot w-1 --yes');
    await kubectl(lab, 'rollout', 'status', 'deployment/ichor', '--timeout=3m');
    expect((await pods(lab)).map(({ node }) => node)).toEqual(['cp-1', 'cp-1']);

    await lab.real.output(
      'kubectl',
      'delete',
      'namespace/ichor',
      'namespace/ichor-store',
      'pv/backups',
      '--timeout=3m',
    );
    lab.write({ ...before, kubernetes });
    await lab.ichor('apply --yes');
  },
};

async function deploy(lab: Lab, git: SshGit): Promise<void> {
  const { identity, recipient } = await generateIdentity();
  lab.writeFile('ichor.env', `SOPS_AGE_KEY=${identity}\n`);
  lab.writeFile('encrypted.yaml', lab.readFile('secrets.yaml'));
  await lab.ichor(`secrets encrypt encrypted.yaml --age ${recipient}`);
  git.repository.commit({
    'cluster.yaml': lab.readFile('cluster.yaml'),
    'secrets.yaml': lab.readFile('encrypted.yaml'),
  });

  // The stand-in for flannel does not masquerade, so the Git server needs routes to the pods.
  for (const node of lab.nodes) {
    const range = String(at(await nodeObject(lab, node), 'spec', 'podCIDR'));
    await lab.real.output('ip', 'route', 'replace', range, 'via', addressOf(node));
  }

  const watch = `--git ${git.url} --apply --interval 10 --alert-after 30`;
  const exported = await lab.ichor(
    `export deployment --image ${await publishIchorImage()} --volume backups -- ${watch}`,
  );
  lab.writeFile('ichor.yaml', exported.text);
  await lab.real.output('kubectl', 'apply', '--warnings-as-errors', '--filename', 'ichor.yaml');
  await createClaim(lab);
  await kubectl(lab, 'create', 'secret', 'generic', 'ichor', '--from-env-file', 'ichor.env');
  const keys = [`--from-file=identity=${git.identity}`, `--from-file=${git.knownHosts}`];
  await kubectl(lab, 'create', 'secret', 'generic', 'ichor-ssh', ...keys);
  await kubectl(lab, 'rollout', 'status', 'deployment/ichor', '--timeout=4m');
}

/** The cluster has no shared storage: each node's /tmp stands in for it. */
async function createClaim(lab: Lab): Promise<void> {
  const size = { storage: '1Gi' };
  const access = { accessModes: ['ReadWriteMany'], storageClassName: '' };
  const head = { apiVersion: 'v1', metadata: { name: 'backups' } };
  const items = [
    { ...head, kind: 'PersistentVolume', spec: { ...access, capacity: size, hostPath: { path: '/tmp' } } },
    { ...head, kind: 'PersistentVolumeClaim', spec: { ...access, resources: { requests: size } } },
  ];
  lab.writeFile('claim.json', JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
  await kubectl(lab, 'apply', '--filename', 'claim.json');
}

/** Calls the eviction API, as a drain does. Returns the pod's log up to its end. */
async function evict(lab: Lab, name: string): Promise<string> {
  const following = lab.start(`kubectl -- --namespace=ichor logs --follow ${name}`);
  expect(await following.says(/"listening"/)).toBe(true);
  lab.writeFile('eviction.json', JSON.stringify({ apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } }));
  await kubectl(lab, 'create', '--raw', `${PODS}/${name}/eviction`, '--filename', 'eviction.json');
  return (await following.ended).text;
}

/** Waits for a pod with such a line in its log, and returns its name. */
async function podThatLogs(lab: Lab, line: RegExp): Promise<string> {
  let found = '';
  await lab.eventually(async () => {
    for (const { name } of await pods(lab)) if (line.test(await logOf(lab, name))) found = name;
    expect(found, `a pod that logs ${String(line)}`).not.toBe('');
  }, 360_000);
  return found;
}

/** Also saves the log beside the nodes' consoles, which a failed scenario keeps. */
async function logOf(lab: Lab, pod: string): Promise<string> {
  const log = await kubectl(lab, 'logs', '--request-timeout=20s', pod);
  lab.writeFile(`nodes/${pod}.log`, log);
  return log;
}

async function pods(lab: Lab): Promise<readonly { name: string; node: string; restarts: unknown }[]> {
  return listAt(await lab.witness.get(PODS), 'items').map((pod) => ({
    name: String(at(pod, 'metadata', 'name')),
    node: String(at(pod, 'spec', 'nodeName')),
    restarts: at(pod, 'status', 'containerStatuses', 0, 'restartCount'),
  }));
}

function kubectl(lab: Lab, ...args: readonly string[]): Promise<string> {
  return lab.real.output('kubectl', '--namespace=ichor', ...args);
}
