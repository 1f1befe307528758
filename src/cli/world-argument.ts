/** Lets every command take `--world`, so that each command that a simulation suggests can be pasted. */

interface WorldArgument {
  readonly world: string;
  /** The command line without the flag. */
  readonly others: readonly string[];
}

/** Undefined if the flag is absent or has no value. The words after `--` belong to another program. */
export function findWorldArgument(words: readonly string[]): WorldArgument | undefined {
  const at = words.findIndex((word) => /^--(world(=|$)|$)/.test(word));
  const flag = words[at];
  if (flag === undefined || flag === '--') return undefined;

  const isAttached = flag !== '--world';
  const world = isAttached ? flag.slice('--world='.length) : words[at + 1];
  if (!world || (!isAttached && world.startsWith('-'))) return undefined;

  return { world, others: words.toSpliced(at, isAttached ? 1 : 2) };
}
