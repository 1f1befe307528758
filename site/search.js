/** The browser gets these options as source text, so their functions can use nothing from outside. */
export const SEARCH_OPTIONS = {
  combineWith: 'AND',
  // Every word must match, so the filler words of a question would hide its answer.
  processTerm: (term) => (/^(?:how|do|i|to|an?|the|my)$/i.test(term) ? null : term.toLowerCase()),
  fuzzy: (term) => (term.length > 5 ? 0.2 : false),
  // A newcomer wants the guide before the reference, and a guide's beginning before its later sections.
  boostDocument(id, _term, section) {
    if (/\/docs\/(?:changelog|design)\//.test(id)) return 0.3;
    if (!id.includes('/docs/guide/')) return 1;

    return section.titles.length === 0 ? 6 : 2;
  },
};
