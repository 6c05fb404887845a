import { useState } from "preact/hooks";
import { Icon } from "../ui";

const themes = [
  { name: "system", label: "System theme" },
  { name: "light", label: "Light theme" },
  { name: "dark", label: "Dark theme" },
] as const;

/** public/theme.js applies the stored choice when the page loads. */
export function ThemeSwitch() {
  const [chosen, setChosen] = useState(document.documentElement.dataset.theme ?? "system");

  function choose(name: string) {
    setChosen(name);
    document.documentElement.dataset.theme = name;
    try {
      localStorage.setItem("chronik.theme", name);
    } catch {
      // The browser blocks storage: the choice lasts until the page is closed.
    }
  }

  return (
    <div class="segmented">
      {themes.map(({ name, label }) => (
        <button key={name} type="button" title={label} aria-pressed={name === chosen} onClick={() => choose(name)}>
          <Icon name={name} />
          <span class="sr-only">{label}</span>
        </button>
      ))}
    </div>
  );
}
