/** The Git server in the cluster's network. It serves the folder that its argument names, to the login in that folder's file `login`. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createGitServer } from '../../support/git-server.ts';
import { SITE } from '../cluster/site.ts';

const folder = process.argv[2] ?? '';
const server = createGitServer(folder, () => readFileSync(join(folder, 'login'), 'utf8'));
server.listen(Number(new URL(SITE.git).port), SITE.registry.address, () => process.stdout.write('listening\n'));
