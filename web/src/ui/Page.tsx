import type { ComponentChildren } from "preact";
import { useContext, useLayoutEffect } from "preact/hooks";
import { SessionContext } from "../app/session";
import { Text, visible } from "./Text";

type Link = { label: string; href: string };

type PageProps = { title: string; crumbs?: Link[]; badge?: ComponentChildren; actions?: ComponentChildren; children?: ComponentChildren };

/** Render it outside Loaded, so that its heading takes the focus as soon as the URL changes. */
export function Page({ title, crumbs = [], badge, actions, children }: PageProps) {
  const session = useContext(SessionContext);
  const windowTitle = visible([title, ...crumbs.map((crumb) => crumb.label).reverse(), "chronik"].join(" · "));
  useLayoutEffect(() => {
    document.title = windowTitle;
  }, [windowTitle]);
  return (
    <div class="page stack">
      <div>
        {crumbs.length > 0 && (
          <nav class="crumbs" aria-label="Breadcrumb">
            {crumbs.map(({ label, href }) => (
              <a key={href} href={href}>
                <Text value={label} />
              </a>
            ))}
          </nav>
        )}
        <div class="row spread">
          <div class="row">
            <h1 tabIndex={-1}>
              <Text value={title} />
            </h1>
            {badge}
          </div>
          {actions && <div class="row">{actions}</div>}
        </div>
        {session && !session.writable && <p class="hint read-only-reason">{session.read_only_reason}</p>}
      </div>
      {children}
    </div>
  );
}

export function Tabs({ items }: { items: (Link & { current: boolean })[] }) {
  return (
    <nav class="tabs" aria-label="Sections">
      {items.map((item) => (
        <a key={item.href} href={item.href} aria-current={item.current ? "page" : undefined}>
          {item.label}
        </a>
      ))}
    </nav>
  );
}
