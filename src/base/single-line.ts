/** Joins the lines of another program's error, such as a Go error list, so that it fits into a sentence or a progress line. */
export function singleLine(text: string): string {
  return text
    .split(/[\r\n]/)
    .flatMap((line) => line.trim() || [])
    .join(' ');
}
