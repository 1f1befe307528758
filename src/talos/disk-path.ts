/** Converts between disk paths and the CEL expressions that select them. */

/** Device nodes match `disk.dev_path`. Symlinks appear only in `disk.symlinks`. */
export function diskPathExpression(path: string): string {
  const quoted = JSON.stringify(path);
  return path.startsWith('/dev/disk/') ? `${quoted} in disk.symlinks` : `disk.dev_path == ${quoted}`;
}

/** Extracts the path from an expression that only tests a path. Otherwise returns undefined. */
export function diskPathOf(expression: string): string | undefined {
  const match = /^(?:disk\.dev_path == "(?<device>[^"\\]+)"|"(?<link>[^"\\]+)" in disk\.symlinks)$/.exec(expression);
  return match?.groups?.['device'] ?? match?.groups?.['link'];
}
