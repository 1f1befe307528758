/** A newcomer's way from an empty folder to a page that opens: `init`, Git's commands as it prints them, and `apply`. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished } from 'vitest';
import { parse, stringify } from 'yaml';
import { PAGE_FILE } from '../../../src/app/first-repository/manifests.ts';
import { decryptSops } from '../../../src/secrets/sops/file.ts';
import { createGitServer } from '../../support/git-server.ts';
import { addressOf, SITE, type ClusterFile } from '../cluster/site.ts';
import { fluxManifest } from '../controllers/images.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';

const TOKEN = 'token-of-the-first-repository';
export const FILE = 'ops/cluster.yaml';
export const APPLY: string = `apply --yes --file ${FILE} --output text`;

export const firstRepository: Scenario = {
  name: 'first-repository',
  title:
    'init writes a repository, apply ends with the URL of its application, and a push changes the page beside a broken application',
  on: { controlPlanes: 1, workers: 0, hasControllers: true, isBlank: true },
  // Its files are not those that the next scenario expects.
  rearranges: true,
  async run(lab) {
    const site = lab.file;
    const shell = await emptyRepository(lab);

    const { text } = await lab.ichor(
      `init --discover --subnet ${SITE.subnet} --yes --machines 1 --name lab --kubernetes ${site.kubernetes} --repo ${SITE.git}/first --token-file git.token ${FILE}`,
    );
    await addLabSettings(lab, site);
    await shell(...(text.match(/(?<=^ {2})git .*/gm) ?? []));
    await informWitness(lab);
    const applied = await lab.ichor(APPLY);

    expect(`${text}${applied.text}`).not.toMatch(new RegExp(`${TOKEN}|AGE-SECRET-KEY|gitops-not-pushed`));
    await shell(
      'git -C git/first cat-file -e main:secrets.sops.yaml',
      `! git -C git/first grep -q -e ${TOKEN} -e AGE-SECRET-KEY main`,
    );
    const ending = lab.isReal ? applied.text : await deployInPlaceOfFlux(lab, applied.text);
    const url = (lab.isReal ? /^Open hello: (\S+)$/m : /^hello is not reachable yet at (\S+): a simulated/m).exec(
      ending,
    )?.[1];
    expect(url, ending.slice(-1_000)).toBe(`http://${addressOf('cp-1')}:30080/`);

    if (!lab.isReal) return;

    const page = (): Promise<string> => lab.real.output('curl', '-fsS', '--noproxy', '*', '--max-time', '5', url ?? '');
    expect(await page()).toContain('Hello from lab');

    lab.writeFile(`ops/${PAGE_FILE}`, 'Changed by a push\n');
    await addBrokenApplication(lab, shell);
    expect((await lab.ichor(`check --file ${FILE} --output text`)).text).toContain('broken/namespace.yaml:3');

    await shell('git -C ops add kubernetes', 'git -C ops commit -m "Change the page" kubernetes', 'git -C ops push');
    await lab.eventually(async () => expect(await page()).toContain('Changed by a push'), 180_000);
    await lab.eventually(async () => expect((await lab.start('status').ended).text).toContain('flux-system/broken'));

    await shell('git -C ops revert --no-edit HEAD', 'git -C ops push');
    await lab.eventually(async () => expect(await page()).toContain('Hello from lab'), 180_000);
  },
};

/** Adds an application as the guide says. Its manifest has one space too many. */
async function addBrokenApplication(lab: Lab, shell: (...lines: readonly string[]) => Promise<unknown>): Promise<void> {
  await shell(
    'cd ops/kubernetes/apps',
    'mkdir broken',
    'sed s/hello/broken/ hello.yaml >broken.yaml',
    "echo '  - broken.yaml' >>kustomization.yaml",
  );
  lab.writeFile('ops/kubernetes/apps/broken/namespace.yaml', 'apiVersion: v1\nkind: Namespace\n metadata: {}\n');
}

/** Makes the empty folder `ops`, and the empty repository `first` on the Git server. Returns a shell that may push to it. */
async function emptyRepository(lab: Lab): Promise<(...lines: readonly string[]) => Promise<unknown>> {
  lab.removeFiles('cluster.yaml', 'secrets.yaml', ...(lab.isReal ? ['talosconfig', 'kubeconfig'] : []));
  lab.writeFile('git.token', `${TOKEN}\n`);
  lab.writeFile('git/login', `git:${TOKEN}`);
  const server = lab.isReal ? `${SITE.registry.address}:${new URL(SITE.git).port}` : await serveGit(lab);

  // Only the nodes resolve the server's name.
  lab.writeFile(
    'home/.gitconfig',
    `[user]\nname = Test\nemail = test@example.org\n[url "http://git:${TOKEN}@${server}/"]\ninsteadOf = ${SITE.git}/\n`,
  );
  const env = { PATH: process.env['PATH'], HOME: join(lab.folder, 'home') };
  const shell = (...lines: readonly string[]): Promise<unknown> => {
    const args = ['-ec', lines.join('\n')];
    return lab.isReal ? lab.real.output('sh', ...args) : promisify(execFile)('sh', args, { cwd: lab.folder, env });
  };
  await shell('mkdir ops', 'git init --bare -b main git/first', 'git -C git/first config http.receivepack true');

  return shell;
}

async function serveGit(lab: Lab): Promise<string> {
  const server = createGitServer(join(lab.folder, 'git'), () => lab.readFile('git/login')).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const address = server.address();
  return `127.0.0.1:${typeof address === 'object' ? address?.port : ''}`;
}

/** This network has no way out, so the file gets its mirror, its name server, its images and a local manifest of Flux. */
export async function addLabSettings(lab: Lab, { patches, podImages, network }: ClusterFile): Promise<void> {
  const file = { ...parse(lab.readFile(FILE)), patches, podImages };
  file.network.nameservers = network['nameservers'];

  if (lab.isReal) {
    lab.writeFile('ops/flux.yaml', await fluxManifest());
    file.gitops.flux = { ...file.gitops.flux, version: undefined, manifests: ['flux.yaml'] };
  }

  lab.writeFile(FILE, stringify(file));
}

/** The witness and the closing checks read cluster.yaml and secrets.yaml in the lab's own folder. */
export async function informWitness(lab: Lab): Promise<void> {
  const keys = lab.readFile('home/.config/sops/age/keys.txt').match(/^AGE-SECRET-KEY-\S+/gm) ?? [];
  const bundle = await decryptSops(lab.readFile('ops/secrets.sops.yaml'), 'the bundle', { keys, looked: [] });
  lab.writeFile('secrets.yaml', bundle);

  // Other paths would be an edit of the add-on.
  for (const name of ['flux.yaml', 'flux.sops.yaml']) {
    rmSync(join(lab.folder, name), { force: true });
    symlinkSync(`ops/${name}`, join(lab.folder, name));
  }

  const file = parse(lab.readFile(FILE));
  lab.write({ ...file, secrets: 'secrets.yaml', gitops: { flux: { ...file.gitops.flux, checkout: 'ops' } } });
  await lab.renewCredentials();
}

/** The simulated Flux reads nothing from Git, and the run says so. Returns the ending of the next run. */
async function deployInPlaceOfFlux(lab: Lab, ending: string): Promise<string> {
  expect(ending).toContain('hello is not reachable yet: a simulated cluster does not deploy from Git');
  const paths = {
    namespace: '/api/v1/namespaces/hello',
    deployment: '/apis/apps/v1/namespaces/hello/deployments/hello',
    service: '/api/v1/namespaces/hello/services/hello',
  };
  for (const [name, path] of Object.entries(paths))
    await lab.witness.put(path, parse(lab.readFile(`ops/kubernetes/apps/hello/${name}.yaml`)));
  await lab.wait(60_000);

  return (await lab.ichor(APPLY)).text;
}
