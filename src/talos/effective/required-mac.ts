/** Finds the MAC address that every link must have in order to match a CEL selector with alternatives. */

const MAC = String.raw`["']((?:[0-9a-f]{2}:){5}[0-9a-f]{2})["']`;
const ADDRESS = String.raw`link\.(?:permanent|hardware)_addr`;
/** The permanent address if the driver reports one, and otherwise the current address. */
const EITHER_ADDRESS = String.raw`size\(${ADDRESS}\)>0\?${ADDRESS}:${ADDRESS}`;
const OF_LINK = String.raw`mac\((?:${ADDRESS}|${EITHER_ADDRESS})\)`;
const COMPARISON = new RegExp(String.raw`^(?:${OF_LINK}==${MAC}|${MAC}==${OF_LINK}|glob\(${MAC},${OF_LINK}\))$`, 'i');

/** Returns the address in lower case, or undefined if a link could match without it. */
export function requiredMac(selector: string): string | undefined {
  const expression = selector.replaceAll(/\s/g, '');
  const compared = COMPARISON.exec(expression)?.slice(1).find(Boolean);
  if (compared !== undefined) return compared.toLowerCase();
  if (splitOutsideParentheses(expression, '?').length > 1) return undefined;

  const alternatives = splitOutsideParentheses(expression, '||');
  if (alternatives.length > 1) {
    const macs = new Set(alternatives.map(requiredMac));

    return macs.size === 1 ? [...macs][0] : undefined;
  }

  const conditions = splitOutsideParentheses(expression, '&&');
  if (conditions.length > 1) return conditions.map(requiredMac).find(Boolean);

  const [first, ...rest] = splitOutsideParentheses(expression, '==');

  return rest.length === 0 && first?.startsWith('(') && first.endsWith(')')
    ? requiredMac(first.slice(1, -1))
    : undefined;
}

function splitOutsideParentheses(expression: string, operator: string): readonly string[] {
  const parts: string[] = [];
  let depth = 0;
  let start = 0;

  for (const { 0: token, index } of expression.matchAll(/"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|\|\||&&|==|[()[\]?]/g)) {
    if (token === '(' || token === '[') depth += 1;
    if (token === ')' || token === ']') depth -= 1;
    if (token !== operator || depth !== 0) continue;

    parts.push(expression.slice(start, index));
    start = index + token.length;
  }

  return [...parts, expression.slice(start)];
}
