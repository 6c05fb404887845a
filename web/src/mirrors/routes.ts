import type { Route } from "../app/router";
import { MirrorPage } from "./MirrorPage";
import { MirrorsPage } from "./MirrorsPage";

export const routes: Route[] = [
  { path: "/mirrors", page: MirrorsPage },
  { path: "/mirrors/:name", page: MirrorPage },
];
