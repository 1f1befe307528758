/** The colours and text styles of the command line. */
import { styleText } from 'node:util';

type Style = 'bold' | 'dim' | 'red' | 'green' | 'yellow' | 'cyan';

export type Colours = Readonly<Record<Style, (text: string) => string>>;

/** Without colour, each function returns its text as it is. */
export function createColours(hasColour: boolean): Colours {
  const styled = (style: Style) => (text: string) =>
    hasColour ? styleText(style, text, { validateStream: false }) : text;

  return {
    bold: styled('bold'),
    dim: styled('dim'),
    red: styled('red'),
    green: styled('green'),
    yellow: styled('yellow'),
    cyan: styled('cyan'),
  };
}
