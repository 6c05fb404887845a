import { useEffect, useState } from "preact/hooks";
import { Button } from "./Button";
import { Icon } from "./Icon";
import { Text } from "./Text";

/** Copies where navigator.clipboard is missing, as it is on plain HTTP to another host. */
function copyByEvent(text: string): boolean {
  const fill = (event: ClipboardEvent) => {
    event.clipboardData?.setData("text/plain", text);
    event.preventDefault();
  };
  document.addEventListener("copy", fill);
  const copied = document.execCommand("copy");
  document.removeEventListener("copy", fill);
  return copied;
}

export function Copy({ text, label = "Copy" }: { text: string; label?: string }) {
  const [outcome, setOutcome] = useState<"good" | "bad" | null>(null);
  useEffect(() => {
    if (!outcome) return;
    const timer = setTimeout(() => setOutcome(null), 2000);
    return () => clearTimeout(timer);
  }, [outcome]);

  async function copy() {
    try {
      await navigator.clipboard.writeText(text);
      setOutcome("good");
    } catch {
      setOutcome(copyByEvent(text) ? "good" : "bad");
    }
  }

  return (
    <>
      <Button onClick={copy}>
        <Icon name={outcome ?? "copy"} />
        {label}
      </Button>
      <span class={outcome === "bad" ? "hint" : "sr-only"} aria-live="polite">
        {outcome && (outcome === "good" ? "Copied" : "The browser does not allow copying.")}
      </span>
    </>
  );
}

/** A command for a terminal. */
export function Command({ text }: { text: string }) {
  return (
    <div class="command">
      <code>
        <Text value={text} multiline />
      </code>
      <Copy text={text} />
    </div>
  );
}
