/**
 * What the screen of one command has said so far. One fault reaches it by several ways: as a note, as a warning during a wait, as the failure
 * of a step and as the last hint. Each later one keeps only its sentences that are new.
 */

/** A shorter sentence, such as "Run `ichor apply`.", costs less to read again than to look for. */
const MIN_WORDS = 6;

/** Matches between two sentences, and before the hint of a warning. */
const BREAK = /(?<=\.) (?=[A-Z`])|(?=; hint: )/;

export class Said {
  readonly #texts: { readonly node: string | undefined; readonly text: string }[] = [];

  /** A text without a node is about the whole cluster. */
  add(text: string, node?: string): void {
    this.#texts.push({ node, text: plain(text) });
  }

  has(text: string, node?: string): boolean {
    const wanted = plain(text);

    return this.#texts.some(
      (one) => (node === undefined || one.node === undefined || one.node === node) && one.text.includes(wanted),
    );
  }

  /** Leaves out the sentences that have been said about this node. One that ends with such a text keeps its beginning. Empty if nothing is new. */
  news(text: string, node?: string): string {
    const lines = text.split('\n').map((line) => {
      const sentences = line.split(BREAK);
      const left = sentences.flatMap((sentence) => this.#newPart(sentence, node));

      return left.join() === sentences.join()
        ? line
        : left
            .join(' ')
            .replaceAll(/\.? ; /g, '; ')
            .replace(/^; /, '');
    });

    const left = lines.filter((line) => line !== '');

    // A line that only introduces known ones goes with them.
    return lines.length > 1 && left.length === 1 && left[0]?.endsWith(':') === true ? '' : left.join('\n');
  }

  #newPart(sentence: string, node: string | undefined): readonly string[] {
    const isKnown = (part: string): boolean => plain(part).split(' ').length >= MIN_WORDS && this.has(part, node);
    if (isKnown(sentence)) return [];

    const colon = [...sentence.matchAll(/: /g)].find(({ index }) => isKnown(sentence.slice(index + 2)));
    if (colon === undefined) return [sentence];

    // Drop a lead that means nothing alone: a label, a node's name, or an open phrase such as "It last waited for".
    const lead = sentence.slice(0, colon.index);
    if (!/\w \w/.test(lead) || / (?:for|with)$/.test(lead)) return [];

    const isInBrackets = lead.lastIndexOf('(') > lead.lastIndexOf(')');
    return [`${lead}${isInBrackets ? ')' : ''}.`];
  }
}

/** A sentence is the same at the start of a line, with a rule's id, or without its full stop. */
function plain(text: string): string {
  return text
    .toLowerCase()
    .replaceAll(/ \[[a-z-]+\]/g, '')
    .replace(/\.$/, '');
}
