/** What the owner of the cluster types in the folder `ops`. */
import { expect } from 'vitest';
import { addressOf } from '../cluster/site.ts';
import type { Lab } from '../lab/lab.ts';

export const HOST = 'journal.home.arpa';
export const HELLO_URL: string = `http://${addressOf('cp-1')}:30080/`;
export const CURL = 'curl -fsS --max-time 10';

/** Stops at the first failure, and returns both outputs. `HOST` resolves only here, by a hosts file in a private mount namespace. */
export async function shell(lab: Lab, ...lines: readonly string[]): Promise<string> {
  lab.writeFile('hosts', `127.0.0.1 localhost\n${addressOf('cp-1')} ${HOST}\n`);
  const script = ['exec 2>&1', 'mount --no-mtab --bind hosts /etc/hosts', 'cd ops', ...lines].join('\n');
  lab.log(`$ ${lines.join('\n  ')}`);
  const said = await lab.real.output(
    'timeout',
    '400',
    'unshare',
    '--mount',
    '--propagation=private',
    'sh',
    '-ec',
    script,
  );
  lab.log(said);

  return said;
}

/** Repeats the command until it succeeds and prints the text. */
export function awaitOutput(lab: Lab, command: string, text: string): Promise<void> {
  return lab.eventually(async () => expect(await shell(lab, command)).toContain(text), 180_000);
}

/** Commits and pushes, and waits until Flux has applied the commit for these applications. The annotation saves the minute until the next fetch. */
export async function push(lab: Lab, ...applications: readonly string[]): Promise<void> {
  await shell(
    lab,
    'git add cluster.yaml kubernetes && git commit -q --allow-empty -m Change && git push -q',
    'commit=$(git rev-parse HEAD)',
    'kubectl -n flux-system annotate --overwrite gitrepository/flux-system reconcile.fluxcd.io/requestedAt=$commit',
    ...['apps', ...applications].map(
      (name) =>
        `kubectl -n flux-system wait kustomization/${name} --timeout=3m "--for=jsonpath={.status.lastAppliedRevision}=main@sha1:$commit"`,
    ),
  );
}

/** Writes the two Secrets that cert-manager would. */
export async function supplyCertificates(lab: Lab): Promise<void> {
  const request = 'openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 30';
  const apply = '--dry-run=client -o yaml | kubectl apply -f -';
  await shell(
    lab,
    'cd ..',
    `${request} -subj /CN=CA -keyout ca.key -out ca.crt -addext 'nameConstraints=critical,permitted;DNS:home.arpa'`,
    `${request} -subj /CN=${HOST} -keyout tls.key -out tls.crt -CA ca.crt -CAkey ca.key -addext subjectAltName=DNS:${HOST} -addext basicConstraints=CA:FALSE`,
    `kubectl create namespace cert-manager ${apply}`,
    `kubectl -n cert-manager create secret tls home-ca --cert=ca.crt --key=ca.key ${apply}`,
    `kubectl -n journal create secret tls journal-tls --cert=tls.crt --key=tls.key ${apply}`,
  );
}

/** Adds to the transcript what explains most failures. Never rejects. */
export async function logState(lab: Lab): Promise<void> {
  const questions = [
    'get pods,pvc,ingresses -A -o wide',
    'get gitrepositories,kustomizations -A',
    'get events -A --field-selector=type=Warning',
    '-n traefik logs daemonset/traefik --tail=30',
    '-n local-path-storage logs deployment/local-path-provisioner --tail=30',
  ].map((words) => `timeout 15 kubectl ${words}`);
  await shell(lab, 'set +e', ...questions, 'tail ../git-server/sshd.log').catch((reason) => lab.log(String(reason)));
}
