import type { Route } from "../app/router";
import { ChangesPage } from "./ChangesPage";
import { ClientsPage } from "./ClientsPage";
import { DoctorPage } from "./DoctorPage";
import { NodePage, NodesPage } from "./NodePage";
import { OverviewPage } from "./OverviewPage";
import { PartitionsPage } from "./PartitionsPage";
import "./cluster.css";

export const routes: Route[] = [
  { path: "/", page: OverviewPage },
  { path: "/doctor", page: DoctorPage },
  { path: "/nodes", page: NodesPage },
  { path: "/nodes/:id", page: NodePage },
  { path: "/nodes/:id/:tab", page: NodePage },
  { path: "/partitions", page: PartitionsPage },
  { path: "/clients", page: ClientsPage },
  { path: "/changes", page: ChangesPage },
];
