import type { ComponentChildren } from "preact";
import { Icon } from "./Icon";
import { asText } from "./Text";

/** Each tone has a shape as well as a colour. */
export type Tone = "good" | "warn" | "bad" | "neutral";

type Toned = { tone?: Tone; children: ComponentChildren };

export function Badge({ tone = "neutral", children }: Toned) {
  return (
    <span class={`badge tone-${tone}`}>
      {tone !== "neutral" && <Icon name={tone} />}
      <span>{children}</span>
    </span>
  );
}

export function Notice({ tone = "neutral", children }: Toned) {
  return (
    <div class={`notice tone-${tone}`} role={tone === "bad" ? "alert" : undefined}>
      <Icon name={tone} />
      <div>{asText(children)}</div>
    </div>
  );
}

export function Stats({ children }: { children: ComponentChildren }) {
  return <div class="stats">{children}</div>;
}

type StatProps = { label: string; value: ComponentChildren; hint?: ComponentChildren; href?: string; tone?: Tone };

export function Stat({ label, value, hint, href, tone = "neutral" }: StatProps) {
  const Box = href ? "a" : "div";
  return (
    <Box class={`stat tone-${tone}`} href={href}>
      <span class="stat-label">{label}</span>{" "}
      <span class="stat-value">
        {value}
        {tone !== "neutral" && <Icon name={tone} />}
      </span>{" "}
      {hint && <span class="hint">{hint}</span>}
    </Box>
  );
}

/** A bar. Its label is for screen readers: put the figure next to it. */
export function Meter({ value, max, label, tone = "neutral" }: { value: number; max: number; label: string; tone?: Tone }) {
  const percent = max > 0 ? Math.min(100, Math.max(0, Math.round((100 * value) / max))) : 0;
  return (
    // biome-ignore lint/a11y/useSemanticElements: browsers do not agree on how to style <meter>
    <span class={`meter tone-${tone}`} role="meter" aria-label={label} aria-valuenow={percent} title={label}>
      <span style={{ width: `${percent}%` }} />
    </span>
  );
}
