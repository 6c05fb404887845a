import type { Session } from "../app/session";

export function LoginPage({ session }: { session: Session; onLogin: () => void }) {
  return <main class="splash">{session.reason}</main>;
}
