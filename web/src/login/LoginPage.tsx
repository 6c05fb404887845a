import { useEffect, useState } from "preact/hooks";
import { messageOf, post } from "../app/api";
import type { Session } from "../app/session";
import { Brand, Button, Notice } from "../ui";
import { PasswordForm } from "./PasswordForm";
import { startSignOn, takeSignOnFailure } from "./signOn";
import "./login.css";

type Props = { session: Session; onLogin: () => void };

export function LoginPage({ session, onLogin }: Props) {
  const closed = session.state === "closed";
  const title = closed ? "The console is closed" : "Log in";
  useEffect(() => {
    document.title = `${title} · chronik`;
  }, [title]);
  return (
    <main class="login">
      <Brand />
      <div class="card stack">
        <h1>{title}</h1>
        {closed ? <p>{session.reason}</p> : <Ways session={session} onLogin={onLogin} />}
        {closed && <Button onClick={onLogin}>Try again</Button>}
      </div>
      {!closed && <p class="hint">You can see and change what your ACLs allow.</p>}
    </main>
  );
}

function Ways({ session, onLogin }: Props) {
  const [problem, setProblem] = useState(takeSignOnFailure);
  const [busy, setBusy] = useState(false);

  function attempt(way: () => Promise<void>) {
    if (busy) return;
    setBusy(true);
    setProblem("");
    way()
      .catch((error) => setProblem(messageOf(error)))
      .finally(() => setBusy(false));
  }

  return (
    <>
      {problem && <Notice tone="bad">{problem}</Notice>}
      {!problem && session.reason && <Notice>{session.reason}</Notice>}
      {session.oidc && (
        <Button kind="primary" aria-disabled={busy} onClick={() => attempt(startSignOn)}>
          Use single sign-on
        </Button>
      )}
      {session.oidc && session.password && <div class="login-or muted">or</div>}
      {session.password && (
        <PasswordForm main={!session.oidc} busy={busy} onSubmit={(fields) => attempt(() => post("login", fields).then(onLogin))} />
      )}
    </>
  );
}
