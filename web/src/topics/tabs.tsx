import { PartitionTable } from "../cluster/PartitionTable";
import { GroupTable } from "../groups/GroupTable";
import { SettingsTable } from "../settings/SettingsTable";
import { Policies } from "./Policies";
import { TopicPage } from "./TopicPage";

export function PartitionsTab({ topic }: { topic: string }) {
  return (
    <TopicPage topic={topic} tab="partitions">
      <PartitionTable topic={topic} />
    </TopicPage>
  );
}

export function GroupsTab({ topic }: { topic: string }) {
  return (
    <TopicPage topic={topic} tab="groups">
      <GroupTable topic={topic} />
    </TopicPage>
  );
}

export function SettingsTab({ topic }: { topic: string }) {
  return (
    <TopicPage topic={topic} tab="settings">
      <Policies topic={topic} />
      <SettingsTable kind="topic" name={topic} />
    </TopicPage>
  );
}
