import type { Route } from "../app/router";
import { SettingsPage } from "./SettingsPage";

export const routes: Route[] = [{ path: "/settings", page: SettingsPage }];
