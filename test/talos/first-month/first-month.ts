/** The guides in the order of a newcomer: first cluster, first repository, first volume, and a name and HTTPS. */
import { appendFileSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { parse, stringify } from 'yaml';
import { PAGE_FILE } from '../../../src/app/first-repository/manifests.ts';
import { shellWord } from '../../../src/base/shell-word.ts';
import { guideCommands } from '../../support/guide-commands.ts';
import { guideVolumeCopy } from '../../support/guide-volume.ts';
import { publishImages } from '../cluster/images.ts';
import { SITE } from '../cluster/site.ts';
import { gatewayAndStorageImages } from '../controllers/images.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';
import { runStages } from '../lab/stages.ts';
import { addLabSettings, APPLY, FILE, informWitness } from '../scenarios/first-repository.ts';
import { serveGitOverSsh, type SshGit } from '../service/ssh-git.ts';
import { awaitOutput, CURL, HELLO_URL, HOST, logState, push, shell, supplyCertificates } from './owner.ts';

const APPS = 'kubernetes/apps';
const FETCH = `${CURL} --cacert home-ca.crt https://${HOST}/`;

export const firstMonth: Scenario = {
  name: 'first-month',
  title: 'the guides lead from an empty folder to a page with a name and HTTPS, on a volume that outlives a reboot',
  on: { controlPlanes: 1, workers: 0, hasControllers: true, isBlank: true },
  isRealOnly: true,
  makesFaults: true,
  // Its files are not those that the next scenario expects.
  rearranges: true,
  minutes: 50,
  async run(lab) {
    publishImages(join(lab.folder, 'registry'), await gatewayAndStorageImages());
    const git = serveGitOverSsh(lab.real, join(lab.folder, 'git-server'));
    onTestFinished(() => git.close());
    await lab.eventually(() => lab.real.output('ssh-keyscan', '-t', 'ed25519', SITE.gateway), 20_000);

    const stages = { init, lateKey, volume, gateway, urls, reboot, copy, brokenManifest };
    await runStages(lab, stages, git, logState);
  },
};

async function init(lab: Lab, { url, repository }: SshGit): Promise<void> {
  const site = lab.file;
  await lab.real.output('sh', '-ec', 'rm -rf ops secrets.yaml talosconfig kubeconfig; mkdir ops');

  // The server's account may only read, as with a deploy key, so the owner pushes to its folder.
  repository.git('config', 'receive.denyCurrentBranch', 'ignore');
  lab.writeFile(
    'home/.gitconfig',
    `[user]\nname = Test\nemail = test@example.org\n[url "${repository.folder}"]\npushInsteadOf = ${url}\n`,
  );

  const said = await shell(
    lab,
    `ichor init --discover --subnet ${SITE.subnet} --yes --machines 1 --name lab --kubernetes ${site.kubernetes} --repo ${url}`,
  );

  expect(said).toContain(lab.readFile('ops/flux-deploy-key.pub').trim());
  expect(said).not.toMatch(/PRIVATE KEY|AGE-SECRET-KEY/);
  await addLabSettings(lab, site);
  await informWitness(lab);
  await shell(lab, ...(said.match(/(?<=^ {2})git .*/gm) ?? []));
  expect(repository.git('ls-tree', '--name-only', 'main')).toContain('flux.sops.yaml');
}

async function lateKey(lab: Lab, { authorizedKeys }: SshGit): Promise<void> {
  const key = lab.readFile('ops/flux-deploy-key.pub').trim();
  const run = lab.start(APPLY);

  if (!readFileSync(authorizedKeys, 'utf8').includes(key)) {
    await Promise.race([run.says(/flux-deploy-key\.pub/), lab.wait(12 * 60_000)]);
    expect(run.said().slice(-4_000)).toContain('flux-deploy-key.pub');
    await awaitOutput(lab, 'kubectl -n flux-system get gitrepositories', 'unable to authenticate');
    appendFileSync(authorizedKeys, `${key}\n`);
    await shell(lab, 'kubectl -n flux-system wait gitrepository/flux-system --for=condition=Ready --timeout=90s');
  }

  const { code, text } = await run.ended;

  expect(code, text.slice(-4_000)).toBe(0);
  expect(text).toContain(`Open hello: ${HELLO_URL}`);
  expect(await shell(lab, `${CURL} ${HELLO_URL}`)).toContain('Hello from lab');
}

async function volume(lab: Lab): Promise<void> {
  const file = parse(lab.readFile(FILE));
  lab.writeFile('ops/local-path.yaml', readFileSync('test/talos/controllers/local-path.yaml', 'utf8'));

  // The witness's copy of the file lies in another folder, so the path is absolute.
  const features = { 'local-path': { install: { manifests: [join(lab.folder, 'ops/local-path.yaml')] } } };
  lab.writeFile(FILE, stringify({ ...file, features }));
  lab.edit((own) => Object.assign(own, { features }));

  const { text } = await lab.ichor(APPLY);

  // Only the plan that creates the directory has the notice.
  if (file.features === undefined) expect(text).toContain('volume-on-ephemeral');
}

async function gateway(lab: Lab): Promise<void> {
  const unlist = (names: string): string => `sed -Ei '/- (${names})[.]yaml/d' ${APPS}/kustomization.yaml`;
  const checked = await shell(
    lab,
    unlist('traefik|cert-manager|issuers|journal'),
    `EXAMPLE=${shellWord(resolve('examples/https'))}`,
    guideCommands('https', '1. Copy the example'),
    // The registry has no cert-manager.
    unlist('cert-manager|issuers'),
  );
  expect(checked).not.toContain('[git-');

  await push(lab, 'traefik', 'journal');
  await supplyCertificates(lab);
  await shell(lab, 'kubectl -n traefik rollout status daemonset/traefik --timeout=4m');

  await awaitOutput(lab, guideCommands('https', '3. Trust the CA'), 'Started on');
  expect(await shell(lab, `${CURL} -w '%{redirect_url}' http://${HOST}/`)).toContain(`https://${HOST}/`);
  await expect(shell(lab, `${CURL} https://${HOST}/`), 'without the CA').rejects.toThrow('ended with 60');
}

async function urls(lab: Lab): Promise<void> {
  const withoutName = await lab.ichor(APPLY);

  expect(withoutName.text).toContain(`journal is not reachable yet at https://${HOST}/`);
  expect(await shell(lab, 'ichor apply --yes --output text')).toContain(`Open journal: https://${HOST}/`);
  expect(await shell(lab, 'ichor status --verbose')).toContain(`https://${HOST}/`);
}

async function reboot(lab: Lab): Promise<void> {
  await awaitOutput(lab, FETCH, 'Started on');
  const before = await shell(lab, FETCH);

  await lab.ichor(`reboot cp-1 --yes --confirm reboot:cp-1 --file ${FILE}`);

  await awaitOutput(lab, FETCH, `${before}<p>Started on`);
}

async function copy(lab: Lab): Promise<void> {
  const variables = { ARCHIVE: join(lab.folder, 'volumes.tar.gz') };
  await scale(lab, 1);
  const before = await shell(lab, FETCH);

  await scale(lab, 0);
  expect(await shell(lab, guideVolumeCopy('out', variables))).toContain('journal/index.html');
  await scale(lab, 1);
  await shell(lab, `kubectl -n journal exec deployment/journal -- sh -c 'echo "<p>Lost</p>" >/data/index.html'`);
  expect(await shell(lab, FETCH)).toBe('<p>Lost</p>\n');

  await scale(lab, 0);
  await shell(
    lab,
    'kubectl -n kube-system delete pod copy-back --ignore-not-found',
    guideVolumeCopy('back', variables),
  );
  await scale(lab, 1);

  // The new line shows that the application may still write the file.
  expect(await shell(lab, FETCH)).toContain(`${before}<p>Started on`);
}

async function scale(lab: Lab, replicas: 0 | 1): Promise<void> {
  await shell(lab, `sed -i 's/replicas: .*/replicas: ${replicas}/' ${APPS}/journal/deployment.yaml`);
  await push(lab, 'journal');
  if (replicas === 1) await awaitOutput(lab, FETCH, '<p>');
  else await awaitOutput(lab, 'kubectl -n journal get pods --field-selector=status.phase=Running', 'No resources');
}

async function brokenManifest(lab: Lab): Promise<void> {
  const broken = `ops/${APPS}/journal/settings.yaml`;
  lab.writeFile(broken, 'apiVersion: v1\nkind: ConfigMap\n metadata: {}\n');
  lab.writeFile(`ops/${PAGE_FILE}`, 'Changed by a push\n');

  expect(await shell(lab, 'ichor check')).toContain('journal/settings.yaml:3');
  await push(lab, 'hello', 'traefik');

  await awaitOutput(lab, `${CURL} ${HELLO_URL}`, 'Changed by a push');
  await awaitOutput(lab, 'kubectl -n flux-system get kustomization/journal', 'settings.yaml');
  await awaitOutput(lab, 'ichor status || true', 'flux-system/journal');
  expect(await shell(lab, FETCH)).toContain('Started on');

  lab.removeFiles(broken);
  await push(lab, 'journal');
  await lab.eventually(async () => expect(await shell(lab, 'ichor status')).not.toContain('not in sync'), 20_000);
}
