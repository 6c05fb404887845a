package loss

// The kinds of state that a cluster holds. Each is a row of the Inventory, and a kind of Entry.
const (
	KindPartition      = "partition" // named TOPIC-N
	KindTopic          = "topic"
	KindSetting        = "setting"
	KindTransaction    = "transaction"
	KindGroup          = "group"
	KindQueue          = "queue"
	KindSchema         = "schema"
	KindGroupSetting   = "group-setting" // named "SETTING of GROUP"
	KindACL            = "acl"
	KindMember         = "member" // named "User:NAME in Group:NAME"
	KindUser           = "user"
	KindToken          = "token"
	KindQuota          = "quota"
	KindPolicy         = "policy"
	KindClusterSetting = "cluster-setting"
	KindSubscription   = "subscription"
	KindDeletedTopic   = "deleted-topic"
	KindMirror         = "mirror"
)

// Way is a way of moving a cluster's state to another cluster.
type Way int

// The values of Way. Mirror ends with a promotion or a failover, and Reversal leads back to the mirror's source.
const (
	Backup Way = iota
	RestorePoint
	Mirror
	Reversal
	Export
	Adoption
	ways
)

// Row is a kind of state that a cluster holds.
type Row struct {
	Kind, What string
	// Listed is set if Holdings has the row's items. The other rows have offsets or versions, and their own comparisons.
	Listed bool
	// Remedy says how to bring an item over that was not carried.
	Remedy string
	Fates  [ways]Fate
}

// Fate is what a way of moving does with a row: it is carried, or else named. Whatever is not carried after all is named too.
type Fate struct {
	Carried bool
	// Limit says what is needed, or what is left out.
	Limit string
}

// onlyInChronik is the Limit of a row of which an adoption has nothing to carry.
const onlyInChronik = "not in Kafka"

// Inventory returns all that a cluster holds, apart from what each cluster has for itself: its id and nodes, the placement of
// replicas, and the sessions of clients. docs/reference/inventory.md is generated from it.
func Inventory() []Row {
	carried, named := Fate{Carried: true}, Fate{}
	only := func(limit string) Fate { return Fate{true, limit} }
	type fates = [ways]Fate
	toChronik := only("unless the target is Kafka")
	notInKafka := only(onlyInChronik)
	byRights := only("as far as `--rights` allows")
	return []Row{
		{KindTopic, "topics", false, "", fates{carried, carried, carried, carried, carried, carried}},
		{KindSetting, "topics' settings", false, "",
			fates{carried, carried, carried, only("but the target keeps its retention and durability"), carried, carried}},
		{KindPartition, "records", false, "",
			fates{only("but with new offsets"), only("if the topic is tiered"), carried, carried, named, carried}},
		{KindTransaction, "open transactions", false, "", fates{named, named, named, named, named, carried}},
		{KindGroup, "groups' offsets", false, "chronik group seek sets it", fates{carried, carried, carried, carried, named, carried}},
		{KindQueue, "queues' positions", false, "start and stop a worker, and then set it with chronik group seek",
			fates{carried, carried, carried, carried, named, named}},
		{KindSchema, "schemas", false, "", fates{carried, carried, carried, toChronik, carried, only("as the topic `_schemas`")}},
		{KindGroupSetting, "groups' settings", true, "chronik group config sets it", fates{carried, carried, carried, carried, carried, carried}},
		{KindACL, "ACLs", true, "chronik acl create adds it",
			fates{only("if you give `--acls`"), carried, byRights, toChronik, carried, carried}},
		{KindMember, "members of groups of users", true, "chronik user group add adds it",
			fates{only("if you give `--acls`"), carried, named, named, carried, notInKafka}},
		{KindUser, "users", true, "chronik user create adds it",
			fates{only("if you give `--users`"), only("if the nodes have `remote.restore.secret.key`"),
				named, named, only("but without passwords"), carried}},
		{KindToken, "delegation tokens", true, "its owner has to create another", fates{named, named, named, named, named, carried}},
		{KindQuota, "quotas", true, "chronik quota set sets it",
			fates{only("if you give `--quotas`"), carried, byRights, toChronik, carried, carried}},
		{KindPolicy, "topic policies", true, "chronik export policies and chronik apply copy it",
			fates{only("if you give `--quotas`"), carried, named, named, carried, notInKafka}},
		{KindClusterSetting, "dynamic settings of brokers", true, "chronik cluster config set sets it",
			fates{named, only("except those set for one node"), named, named, named, carried}},
		{KindSubscription, "subscriptions to client metrics", true, "chronik client metrics set creates it",
			fates{named, carried, named, named, named, carried}},
		{KindDeletedTopic, "deleted topics that are still kept", true, "chronik topic undelete brings it back first",
			fates{named, named, named, named, named, notInKafka}},
		{KindMirror, "mirrors", true, "chronik mirror create creates it", fates{named, named, named, named, named, notInKafka}},
	}
}
