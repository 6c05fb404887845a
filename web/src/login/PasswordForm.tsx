import { useLayoutEffect, useRef } from "preact/hooks";
import { Button, Field } from "../ui";

type Props = {
  /** There is no other way to log in. */
  main: boolean;
  busy: boolean;
  onSubmit: (fields: object) => void;
};

export function PasswordForm({ main, busy, onSubmit }: Props) {
  const user = useRef<HTMLInputElement>(null);
  useLayoutEffect(() => {
    if (main) user.current?.focus();
  }, [main]);
  return (
    <form
      class="stack"
      onSubmit={(event) => {
        event.preventDefault();
        onSubmit(Object.fromEntries(new FormData(event.currentTarget)));
      }}
    >
      <Field label="User name" hint="Use your Kafka user of this cluster.">
        <input ref={user} name="user" required autocomplete="username" autocapitalize="none" spellcheck={false} />
      </Field>
      <Field label="Password">
        <input type="password" name="password" required autocomplete="current-password" />
      </Field>
      <Button type="submit" kind={main ? "primary" : undefined} aria-disabled={busy}>
        Log in
      </Button>
    </form>
  );
}
