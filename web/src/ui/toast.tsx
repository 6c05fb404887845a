import { useEffect } from "preact/hooks";
import { messageOf } from "../app/api";
import { Store, useStore } from "../app/store";
import { Icon } from "./Icon";
import { Text } from "./Text";

type Toast = { text: string; action?: { label: string; run: () => unknown } };

const lifetimeMs = 8000;
const current = new Store<Toast | null>(null);
const dismiss = () => current.set(null);

/** Reports what was done. A toast with an action stays until it is dismissed or replaced. */
export function toast(text: string, action?: Toast["action"]) {
  const shown = { text, action };
  current.set(shown);
  if (!action) setTimeout(() => current.value === shown && dismiss(), lifetimeMs);
}

async function act({ action }: Toast) {
  dismiss();
  try {
    await action?.run();
  } catch (error) {
    toast(messageOf(error), action);
  }
}

export function Toasts() {
  const shown = useStore(current);
  // The next person to log in must not see it.
  useEffect(() => dismiss, []);
  return (
    <div class="toasts" aria-live="polite">
      {shown && (
        <div class="toast">
          <Text value={shown.text} />
          {shown.action && (
            <button type="button" class="button" onClick={() => act(shown)}>
              {shown.action.label}
            </button>
          )}
          <button type="button" class="button quiet" aria-label="Dismiss" onClick={dismiss}>
            <Icon name="close" />
          </button>
        </div>
      )}
    </div>
  );
}
