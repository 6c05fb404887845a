import { useLayoutEffect, useState } from "preact/hooks";
import { Brand, Button, Icon, Text, toast } from "../ui";
import { messageOf, post } from "./api";
import { Jump } from "./Jump";
import { href, usePath } from "./router";
import { sections } from "./sections";
import { useSession } from "./session";
import { ThemeSwitch } from "./ThemeSwitch";

/** The navigation. On a narrow screen it is a bar with a menu. */
export function Sidebar() {
  const path = usePath();
  const current = path.split("/")[1];
  const [open, setOpen] = useState(false);
  const close = () => setOpen(false);
  useLayoutEffect(close, [path]);
  return (
    <header class="sidebar">
      <a href={href([])} onClick={close}>
        <Brand />
      </a>
      <Jump />
      <Button class="menu-button" aria-expanded={open} aria-controls="menu" onClick={() => setOpen(!open)}>
        <Icon name={open ? "close" : "menu"} />
        Menu
      </Button>
      <div id="menu" class="menu" data-open={open}>
        <nav aria-label="Main">
          {sections.map(({ title, items }) => (
            <div key={title}>
              <p>{title}</p>
              {items.map(({ label, segment, icon }) => (
                <a key={label} href={href([segment])} aria-current={segment === current ? "page" : undefined} onClick={close}>
                  <Icon name={icon} />
                  {label}
                </a>
              ))}
            </div>
          ))}
        </nav>
        <Account />
      </div>
    </header>
  );
}

/** Reloads the page, so that nothing of the session stays in memory. */
function logOut() {
  post("logout", {}).then(
    () => location.reload(),
    (error) => toast(messageOf(error)),
  );
}

function Account() {
  const session = useSession();
  return (
    <div class="account">
      {!session.writable && (
        <details>
          <summary>Read-only</summary>
          {session.read_only_reason}
        </details>
      )}
      {!session.anonymous && (
        <div class="row spread">
          <Text value={session.principal} />
          <Button kind="quiet" onClick={logOut}>
            Log out
          </Button>
        </div>
      )}
      <div class="row spread">
        <span title={`chronik ${session.version}`}>Via node {session.node}</span>
        <ThemeSwitch />
      </div>
    </div>
  );
}
