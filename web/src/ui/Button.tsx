import type { ButtonHTMLAttributes } from "preact";
import { useContext } from "preact/hooks";
import { SessionContext } from "../app/session";
import { toast } from "./toast";

type Props = ButtonHTMLAttributes<HTMLButtonElement> & {
  kind?: "primary" | "danger" | "quiet";
  /** The button leads to a change, so a read-only console disables it. */
  changes?: boolean;
};

export function Button({ kind, changes, class: extra, ...rest }: Props) {
  const session = useContext(SessionContext);
  const classes = ["button", kind, extra].filter(Boolean).join(" ");
  if (!changes || !session || session.writable) return <button type="button" {...rest} class={classes} />;
  // It stays focusable, so that the reason can be reached by keyboard and by touch.
  const reason = session.read_only_reason;
  return <button {...rest} type="button" class={classes} aria-disabled="true" title={reason} onClick={() => toast(reason)} />;
}
