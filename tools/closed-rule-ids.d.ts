/** Makes a misspelt rule id a type error in this repository. The package is built without this file, so its callers can use their own ids. */
import '../src/catalog/finding.ts';

declare module '../src/catalog/finding.ts' {
  interface RuleIdChecks {
    readonly isClosed: true;
  }
}
