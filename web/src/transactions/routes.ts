import type { Route } from "../app/router";
import { TransactionPage } from "./TransactionPage";
import { TransactionsPage } from "./TransactionsPage";

export const routes: Route[] = [
  { path: "/transactions", page: TransactionsPage },
  { path: "/transactions/:id", page: TransactionPage },
];
