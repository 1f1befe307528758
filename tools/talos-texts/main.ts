/** `npm run talos:texts -- VERSION [DIRECTORY]`: reports each text that Ichor relies on and that this Talos release no longer has. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { realPath } from '../../test/support/real.ts';
import { expectationsFor, isIn } from './find-gone.ts';
import type { Program } from './relied-on.ts';

const USAGE = `usage: npm run talos:texts -- VERSION [DIRECTORY]

DIRECTORY has the release's machined and installer. Without it, the programs that the lab has built are used.
`;

/** Returns true only if the program was read and has every text. */
function check(talos: string, program: Program, path = ''): boolean {
  const expected = expectationsFor(talos).filter((one) => one.program === program);
  const title = `${program} of Talos ${talos}`;

  if (!existsSync(path)) {
    process.stdout.write(`${title}: not found, so ${expected.length} texts were not checked\n`);
    return false;
  }

  const content = readFileSync(path);
  const gone = expected.filter(({ text }) => !isIn(content, text));

  process.stdout.write(`${title}: has ${expected.length - gone.length} of ${expected.length} texts\n`);
  for (const { text, neededBy } of gone) process.stdout.write(`  gone: "${text}", needed by ${neededBy}\n`);

  return gone.length === 0;
}

const [version, directory] = process.argv.slice(2);

if (version === undefined) {
  process.stderr.write(USAGE);
  process.exitCode = 1;
} else {
  const talos = version.replace(/^v/, '');
  const results = (['machined', 'installer'] as const).map((program) =>
    check(talos, program, directory === undefined ? realPath(`${program}-${talos}`) : join(directory, program)),
  );

  process.exitCode = results.every(Boolean) ? 0 : 1;
}
