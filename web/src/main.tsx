import "./ui/style/index.css";
import { render } from "preact";
import { App } from "./app/App";
import type { Route } from "./app/router";

const routes = Object.values(import.meta.glob<Route[]>("./*/routes.ts", { eager: true, import: "routes" })).flat();

render(<App routes={routes} />, document.getElementById("app") as HTMLElement);
