/** The comments that tell Renovate where the releases of a version in the cluster file are listed. */

export const RENOVATE_COMMENTS = {
  talos: '# renovate: datasource=github-releases depName=siderolabs/talos',
  // Talos can run a release only after Sidero has built its kubelet.
  kubernetes: '# renovate: datasource=docker depName=ghcr.io/siderolabs/kubelet',
  cilium: '# renovate: datasource=helm depName=cilium registryUrl=https://helm.cilium.io',
  calico: '# renovate: datasource=github-releases depName=projectcalico/calico',
  flux: '# renovate: datasource=github-releases depName=fluxcd/flux2',
} as const;

export interface RenovateComment {
  readonly text: string;
  /** The index of its line. */
  readonly line: number;
  /** The index of the line that it is about: the next one, or its own if it stands beside a value. */
  readonly targetLine: number;
  /** That line, without a comment. */
  readonly target: string;
}

export function renovateCommentsIn(text: string): readonly RenovateComment[] {
  const lines = text.split(/\r?\n/);
  return lines.flatMap((content, line) => {
    const start = content.search(/#\s*renovate:/);
    if (start < 0) return [];
    const targetLine = content.trimStart().startsWith('#') ? line + 1 : line;
    const [target = ''] = (lines[targetLine] ?? '').split('#');
    return { text: content.slice(start).trimEnd(), line, targetLine, target };
  });
}

/**
 * Puts each comment above its line, which counts from 1. A line that has a comment stays as it is. So does one with several versions, of which
 * Renovate would take the first.
 */
export function withRenovateComments(text: string, comments: ReadonlyMap<number, string>): string {
  const commented = new Set(renovateCommentsIn(text).map(({ targetLine }) => targetLine));
  const newline = text.includes('\r\n') ? '\r\n' : '\n';
  const lines = text.split('\n').map((line, index) => {
    const comment = comments.get(index + 1);
    const versions = line.replace(/ #.*/, '').match(/\b(?:talos|kubernetes|version): /g);
    if (comment === undefined || commented.has(index) || versions?.length !== 1) return line;
    return `${/^ */.exec(line)?.[0] ?? ''}${comment}${newline}${line}`;
  });

  return lines.join('\n');
}

/** The versions of a new file. The usual regex managers take an unquoted value from the line below the comment. */
export function versionLines(talos: string, kubernetes: string): readonly string[] {
  return [RENOVATE_COMMENTS.talos, `talos: ${talos}`, RENOVATE_COMMENTS.kubernetes, `kubernetes: ${kubernetes}`];
}
