/** A Git repository behind OpenSSH's real server, on the gateway of the real cluster. The server is confined to a folder of its own. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { GitRepository } from '../../support/git-repository.ts';
import type { RealCluster } from '../cluster/cluster.ts';
import { writeFiles } from '../cluster/parts.ts';
import { SITE } from '../cluster/site.ts';
import { unpackedPackages } from './bases.ts';

export interface SshGit {
  readonly url: string;
  readonly repository: GitRepository;
  /** The file with the private key that the server accepts. */
  readonly identity: string;
  /** The file with the public keys that the server accepts. It is read at each login. */
  readonly authorizedKeys: string;
  /** The file with the server's line for known_hosts. */
  readonly knownHosts: string;
  close(): void;
}

const CONFIG = `ListenAddress ${SITE.gateway}
HostKey /host
AuthorizedKeysFile /identity.pub
AuthenticationMethods publickey
DisableForwarding yes
PidFile none
`;

/** A server that has run in `root` before keeps its keys and its repository. */
export function serveGitOverSsh(
  cluster: Pick<RealCluster, 'folder' | 'spawn'>,
  root: string = mkdtempSync(join(cluster.folder, 'git-server-')),
): SshGit {
  if (!existsSync(join(root, 'dev/null'))) createRoot(root);
  const server = cluster.spawn(['chroot', root, '/usr/bin/sshd', '-D', '-E', '/sshd.log'], 'ignore');

  return {
    url: `ssh://git@${SITE.gateway}/ops`,
    repository: new GitRepository(join(root, 'ops')),
    identity: join(root, 'identity'),
    authorizedKeys: join(root, 'identity.pub'),
    knownHosts: join(root, 'known_hosts'),
    close: () => void server.kill(),
  };
}

function createRoot(root: string): void {
  execFileSync('cp', ['-a', `${unpackedPackages('git', 'openssh-server')}/.`, root]);
  for (const key of ['host', 'identity'])
    execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', join(root, key)]);
  writeFiles(root, {
    'etc/passwd': { text: 'git:*:1000:1000::/:/usr/bin/git-shell\nsshd:*:100:100::/run/sshd:/bin/false\n' },
    'etc/gitconfig': { text: '[safe]\ndirectory = *\n' },
    'etc/ssh/sshd_config': { text: CONFIG },
    known_hosts: { text: `${SITE.gateway} ${readFileSync(join(root, 'host.pub'), 'utf8')}` },
    'run/sshd': 'folder',
    dev: 'folder',
  });
  execFileSync('mknod', ['-m', '666', join(root, 'dev/null'), 'c', '1', '3']);
}
