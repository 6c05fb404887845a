import type { ButtonHTMLAttributes } from "preact";
import { useContext } from "preact/hooks";
import { SessionContext } from "../app/session";
import { toast } from "./toast";

type Props = ButtonHTMLAttributes<HTMLButtonElement> & {
  kind?: "primary" | "danger" | "quiet";
  /** The button leads to a change, so a read-only console disables it. */
  changes?: boolean;
  /** Why the change is not possible here. It disables the button too. */
  obstacle?: string;
};

export function Button({ kind, changes, obstacle, class: extra, ...rest }: Props) {
  const session = useContext(SessionContext);
  const readOnly = changes && session && !session.writable;
  const classes = ["button", kind, readOnly && "read-only", extra].filter(Boolean).join(" ");
  const reason = readOnly ? session.read_only_reason : obstacle;
  if (reason === undefined) return <button type="button" {...rest} class={classes} />;
  // It stays focusable, so that the reason can be reached by keyboard and by touch.
  return <button {...rest} type="button" class={classes} aria-disabled="true" title={reason} onClick={() => toast(reason)} />;
}
