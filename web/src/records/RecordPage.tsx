import { href } from "../app/router";
import { Page } from "../ui";
import { RecordView, type Where } from "./RecordView";

export function RecordPage(where: Where) {
  const crumbs = [
    { label: "Topics", href: href(["topics"]) },
    { label: where.topic, href: href(["topics", where.topic]) },
  ];
  return (
    <Page title={`Partition ${where.partition}, offset ${where.offset}`} crumbs={crumbs}>
      <RecordView {...where} />
    </Page>
  );
}
