import type { Route } from "../app/router";
import { MessagesPage } from "./MessagesPage";
import { RecordPage } from "./RecordPage";
import "./records.css";

export const routes: Route[] = [
  { path: "/topics/:topic", page: MessagesPage },
  { path: "/topics/:topic/records/:partition/:offset", page: RecordPage },
];
