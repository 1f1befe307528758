/** Builds a command's help: its one-line summary, followed by the details. */

export interface CommandDocs {
  readonly brief: string;
  readonly fullDescription: string;
}

export function docsOf(brief: string, ...more: readonly string[]): CommandDocs {
  return { brief, fullDescription: [`${brief}.`, ...(more.length === 0 ? [] : ['', ...more])].join('\n') };
}
