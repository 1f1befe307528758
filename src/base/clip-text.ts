/** Shortens a text from outside. The ellipsis lets the redactor recognise a secret that was cut in two. */
export function clipText(text: string, maxLength: number): string {
  return text.length <= maxLength ? text : `${text.slice(0, maxLength - 1)}…`;
}
