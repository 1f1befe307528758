/** The repository examples/home-ops, filled in as its guide says. */
import { resolve } from 'node:path';
import { readCheckout } from '../../src/addons/git/repository.ts';
import { systemRandom } from '../../src/base/system.ts';
import { generateIdentity } from '../../src/secrets/age.ts';
import { encryptSops } from '../../src/secrets/sops/file.ts';

export interface HomeOps {
  /** By their paths in the repository. */
  readonly files: Readonly<Record<string, string>>;
  /** The age key that decrypts the Secrets. */
  readonly identity: string;
}

const EXAMPLE_REPO = 'https://git.example/home/ops';

export async function homeOps(token: string, repo: string = EXAMPLE_REPO): Promise<HomeOps> {
  const { identity, recipient } = await generateIdentity();
  const encryption = { recipients: [recipient], rule: { key: 'encrypted_regex', value: '^stringData$' } } as const;
  const files: Record<string, string> = {};

  for (const [file, text] of await readCheckout(resolve('examples/home-ops'))) {
    const filled = text.replace('YOUR_TOKEN', token).replace('YOUR_AGE_KEY', identity).replace(EXAMPLE_REPO, repo);
    const context = { file, now: new Date(), random: systemRandom };
    files[file] = file.endsWith('.sops.yaml') ? await encryptSops(filled, encryption, context) : filled;
  }

  return { files, identity };
}
