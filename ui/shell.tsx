/** The layout of all pages: navigation, the theme selector and keyboard support. */
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { FleetView } from '../src/server/ui/model.ts';
import { useLive } from './api.ts';
import { ClusterPage } from './pages/cluster.tsx';
import { FleetPage, NodesPage } from './pages/fleet.tsx';
import { Loaded, Mark, Notes } from './parts/basics.tsx';
import { clusterLink, useRoute } from './route.ts';

export function Shell() {
  const live = useLive<FleetView>('fleet', 1_500);
  const route = useRoute();
  const main = useRef<HTMLElement>(null);
  const page = route.slice(0, 5).join('/');
  const shown = useRef(page);
  useEffect(() => {
    document.title = [...route.slice(1, 5).toReversed(), 'Ichor'].join(' · ');
    // After navigation the focused link may be gone, so move the focus to the main content.
    if (shown.current !== page && document.activeElement === document.body) main.current?.focus();
    if (shown.current !== page) scrollTo(0, 0);
    shown.current = page;
  }, [page]);
  useEffect(() => {
    addEventListener('keydown', focusFilter);
    return () => removeEventListener('keydown', focusFilter);
  }, []);

  // If there is only one cluster, start on its page.
  useLayoutEffect(() => {
    const [only, other] = live.data?.clusters ?? [];
    if (page === '' && only !== undefined && other === undefined) location.replace(clusterLink(only.name));
  }, [live.data === undefined]);

  return (
    <div class="shell">
      <button type="button" class="skip" onClick={() => main.current?.focus()}>
        Skip to the content
      </button>
      <Sidebar fleet={live.data} route={route} />
      <main ref={main} tabIndex={-1} class={live.isOffline ? 'stale' : undefined}>
        <div role="alert">{live.isOffline && live.problem && <Notes notes={[live.problem]} />}</div>
        <Loaded live={live}>{(fleet) => <Page fleet={fleet} route={route} />}</Loaded>
      </main>
    </div>
  );
}

function focusFilter(event: KeyboardEvent): void {
  const filter = document.querySelector<HTMLInputElement>('input[type=search]');
  if (event.key !== '/' || filter === null || event.target instanceof HTMLInputElement) return;
  event.preventDefault();
  filter.closest('details')?.setAttribute('open', '');
  filter.focus();
}

function Page({ fleet, route }: { readonly fleet: FleetView; readonly route: readonly string[] }) {
  const [section, name, ...rest] = route;
  if (section === undefined) return <FleetPage fleet={fleet} />;
  if (section === 'nodes') return <NodesPage />;

  const summary = section === 'clusters' ? fleet.clusters.find((one) => one.name === name) : undefined;
  if (summary !== undefined) return <ClusterPage key={name} summary={summary} route={rest} />;

  return (
    <Notes
      notes={[
        {
          tone: 'warning',
          text: name === undefined ? 'There is no such page.' : `No file describes a cluster ${name}.`,
        },
      ]}
    />
  );
}

function Sidebar({
  fleet,
  route: [section, name],
}: {
  readonly fleet: FleetView | undefined;
  readonly route: readonly string[];
}) {
  const current = (is: boolean): 'page' | undefined => (is ? 'page' : undefined);
  return (
    <aside>
      <p class="brand">
        <img src="icon.svg" alt="" width="20" height="20" />
        Ichor
        {fleet?.isSimulated && (
          <span class="tag" title="All machines shown are simulated.">
            simulated
          </span>
        )}
      </p>
      <nav aria-label="Main">
        <a href="#/" aria-current={current(section === undefined)}>
          Fleet
        </a>
        <a href="#/nodes" aria-current={current(section === 'nodes')}>
          All nodes
        </a>
      </nav>
      <nav class="clusters wide" aria-label="Clusters">
        <h2>Clusters</h2>
        {fleet?.clusters.map((one) => (
          <a key={one.name} href={clusterLink(one.name)} title={one.word} aria-current={current(one.name === name)}>
            <Mark tone={one.run === undefined ? one.tone : 'busy'} />
            <span>{one.name}</span>
          </a>
        ))}
      </nav>
      <footer>
        <span class="dim wide">{fleet && `${fleet.version}, read-only`}</span>
        <Theme />
      </footer>
    </aside>
  );
}

function Theme() {
  const [theme, setTheme] = useState(localStorage.getItem('ichor-theme') ?? 'auto');
  useLayoutEffect(() => {
    document.documentElement.dataset['theme'] = theme;
    localStorage.setItem('ichor-theme', theme);
  }, [theme]);

  return (
    <select aria-label="Theme" value={theme} onChange={({ currentTarget }) => setTheme(currentTarget.value)}>
      <option value="auto">Auto</option>
      <option value="light">Light</option>
      <option value="dark">Dark</option>
    </select>
  );
}
