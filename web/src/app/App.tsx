import { useEffect } from "preact/hooks";
import { LoginPage } from "../login/LoginPage";
import { Loaded } from "../ui";
import { Toasts } from "../ui/toast";
import { useResource } from "./api";
import { loginDemands } from "./connection";
import { OutageBanner } from "./OutageBanner";
import { focusHeading, Outlet } from "./Outlet";
import type { Route } from "./router";
import { Sidebar } from "./Sidebar";
import { type Session, SessionContext } from "./session";

export function App({ routes }: { routes: Route[] }) {
  const session = useResource<Session>("session");
  useEffect(() => loginDemands.subscribe(session.reload), [session.reload]);
  if (!session.data) {
    return (
      <main class="splash">
        <Loaded of={session}>{() => null}</Loaded>
      </main>
    );
  }
  if (session.data.state !== "ready") return <LoginPage session={session.data} onLogin={session.reload} />;
  return (
    <SessionContext.Provider value={session.data}>
      <div class="frame">
        <button type="button" class="button skip" onClick={focusHeading}>
          Skip to content
        </button>
        <Sidebar />
        <main>
          <OutageBanner />
          <Outlet routes={routes} />
          <Toasts />
        </main>
      </div>
    </SessionContext.Provider>
  );
}
