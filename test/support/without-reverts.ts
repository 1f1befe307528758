/** Turns reverts off in the text of a cluster file, for a test that needs a broken edit to stay on the nodes. */
export function withoutReverts(text: string): string {
  return /^limits: \{/m.test(text)
    ? text.replace(/^limits: \{/m, 'limits: { onFailure: stop, ')
    : `limits: { onFailure: stop }\n${text}`;
}
