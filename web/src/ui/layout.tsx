import { type ComponentChildren, Fragment } from "preact";
import { useId } from "preact/hooks";
import { asText } from "./Text";

type Children = { children?: ComponentChildren };

export function Card({ title, actions, children }: Children & { title: ComponentChildren; actions?: ComponentChildren }) {
  const id = useId();
  return (
    <section class="card stack" aria-labelledby={id}>
      <div class="row spread">
        <h2 id={id}>{asText(title)}</h2>
        {actions && <div class="row">{actions}</div>}
      </div>
      {children}
    </section>
  );
}

/** Puts its children side by side where there is room. */
export function Columns({ children }: Children) {
  return <div class="columns">{children}</div>;
}

export function Toolbar({ children }: Children) {
  return <div class="toolbar">{children}</div>;
}

/** Lists labels and values. Items that are false or null are left out. */
export function Facts({ items }: { items: readonly (readonly [string, ComponentChildren] | false | null)[] }) {
  return (
    <dl class="facts">
      {items.map(
        (item) =>
          item && (
            <Fragment key={item[0]}>
              <dt>{item[0]}</dt>
              <dd>{asText(item[1])}</dd>
            </Fragment>
          ),
      )}
    </dl>
  );
}
