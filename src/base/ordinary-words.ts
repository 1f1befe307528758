/** Tells the words that any config or log has from those that may be a password. Only for texts that are encrypted as a precaution. */

const WORD = /^[A-Za-z][a-z-]{0,11}$/;
const FLAG = /^--?[a-z]{1,15}(?:[-.A-Z][a-z]{1,15}\d?)*$|^-[A-Z\d]$/;
const SMALL_NUMBER = /^\d{1,5}$/;
const INTERFACE =
  /^(?:(?:eth|bond|br|vlan|wg|tun|tap|wlan|dummy|net|tailscale)\d{1,4}|(?:en|wl)(?:[opsfdP]\d{1,4})+(?:np\d)?|enx[\da-f]{12})(?:\.\d{1,4})?$/;

/** True for an ordinary word, the name of a flag or of an interface, and a small number. */
export function isOrdinaryWord(text: string): boolean {
  return [WORD, FLAG, SMALL_NUMBER, INTERFACE].some((pattern) => pattern.test(text));
}

/** A path, an address, a version, a quantity, or a name such as `enable-ipv4`. */
const NAME =
  /[/.]|^v\d+(?:alpha|beta)\d+$|^\d+[A-Za-z]{1,3}$|^[a-z\d]{1,8}(?:[-_][a-z]{1,12}\d?)+$|^(?:[A-Za-z][a-z]{2,})+\d?$/;

/** The words of a text that mix letters and digits as a password does. A program may log one without its line. */
export function passwordLikeWords(text: string): readonly string[] {
  return text
    .split(/[\s"'=:,;()[\]{}]+/)
    .filter((word) => word.length >= 8 && /\d/.test(word) && /[a-z]/i.test(word))
    .filter((word) => !isOrdinaryWord(word) && !NAME.test(word));
}
