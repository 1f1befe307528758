/** The generated pages of `docs/reference/`, by file name. Other files there are written by hand. */
import { clusterFilePage, featuresPage } from './cluster-file-page.ts';
import { commandsPage } from './commands-page.ts';
import { doctorPage } from './doctor-page.ts';
import { jsonPage } from './json-page.ts';
import { libraryPage } from './library-page.ts';
import { consentsPage, exitCodesPage, findingsPage, indexPage, recordsPage, termsPage } from './table-pages.ts';
import { readBacksPage } from './read-backs-page.ts';

export async function referencePages(): Promise<Readonly<Record<string, string>>> {
  return {
    'README.md': indexPage(),
    'cluster-file.md': clusterFilePage(),
    'features-and-hardware.md': featuresPage(),
    'commands.md': await commandsPage(),
    'consents.md': consentsPage(),
    'findings.md': findingsPage(),
    'doctor.md': doctorPage(),
    'exit-codes.md': exitCodesPage(),
    'json-output.md': jsonPage(),
    'library.md': libraryPage(),
    'read-backs.md': readBacksPage(),
    'records.md': recordsPage(),
    'terms.md': termsPage(),
  };
}
