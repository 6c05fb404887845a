import { useLayoutEffect } from "preact/hooks";

export const jumpKeys = navigator.userAgent.includes("Mac") ? "⌘K" : "Ctrl K";

function isTyping({ target }: KeyboardEvent): boolean {
  return target instanceof Element && target.matches("input:not([type=checkbox], [type=radio]), select, textarea");
}

/** Ctrl+K calls onJump, and / goes to the page's filter. An open dialog keeps the keyboard to itself. */
export function useShortcuts(onJump: () => void) {
  useLayoutEffect(() => {
    function onKey(event: KeyboardEvent) {
      if (document.querySelector("dialog[open]")) return;
      const modified = event.ctrlKey || event.metaKey;
      if (modified && event.key === "k") {
        event.preventDefault();
        onJump();
      } else if (!modified && event.key === "/" && !isTyping(event)) {
        const filter = document.querySelector<HTMLInputElement>("main input[type=search]");
        if (!filter) return;
        event.preventDefault();
        filter.focus();
        filter.select();
      }
    }
    addEventListener("keydown", onKey);
    return () => removeEventListener("keydown", onKey);
  }, [onJump]);
}
