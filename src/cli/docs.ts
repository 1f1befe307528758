/** The help of a command: the same sentence as in the list of commands first, then the facts that one needs to use it. */

export interface CommandDocs {
  readonly brief: string;
  readonly fullDescription: string;
}

export function docsOf(brief: string, ...more: readonly string[]): CommandDocs {
  return { brief, fullDescription: [`${brief}.`, ...(more.length === 0 ? [] : ['', ...more])].join('\n') };
}
