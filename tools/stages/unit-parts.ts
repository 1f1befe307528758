// CI runs each unit test once: in the stage `newcomer`, or in the stage `unit` if it gains from that stage. What a file imports decides.

/** More generated cases run in the stage `unit`. */
const GENERATES = /from '(?:fast-check|[./\w]*\/runs\.ts)'/;
/** Such a file runs in both: it must skip without its program, or it uses what differs between versions of Node.js. */
const DIFFERS = /from '(?:node:(?:crypto|dgram|dns|http2?|https|net|tls|zlib)|undici|[./\w]*\/(?:real|needs)\.ts)'/;

export function stagesOfUnitTest(source: string): readonly string[] {
  if (DIFFERS.test(source)) return ['unit', 'newcomer'];
  return GENERATES.test(source) ? ['unit'] : ['newcomer'];
}
