import type { ComponentChildren } from "preact";
import { useId, useLayoutEffect, useRef } from "preact/hooks";

type Props = { label: ComponentChildren; hint?: ComponentChildren; children: ComponentChildren };

/** Labels the first input, select or textarea inside it. */
export function Field({ label, hint, children }: Props) {
  const id = useId();
  const field = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    const control = field.current?.querySelector("input, select, textarea");
    control?.setAttribute("id", id);
    if (hint) control?.setAttribute("aria-describedby", `${id}-hint`);
    else control?.removeAttribute("aria-describedby");
  });
  return (
    <div class="field" ref={field}>
      <label for={id}>{label}</label>
      {children}
      {hint && (
        <div id={`${id}-hint`} class="hint">
          {hint}
        </div>
      )}
    </div>
  );
}
