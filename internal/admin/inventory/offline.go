package inventory

func onRestoreMoment(k Kind) Cell {
	switch k {
	case Records:
		return carried("As of one moment, seconds before the loss.")
	case Transactions:
		return named("transactions that were open or only prepared are aborted, and all others are whole")
	case TopicSettings, GroupSettings, Offsets, ShareProgress, ReplayProgress, Deliveries, StreamsGroups, Schemas, Users,
		ACLs, Quotas:
		return carried("")
	}
	return Cell{}
}

func onRestore(k Kind) Cell {
	switch k {
	case Records:
		return named("later records are not in the bucket, and are lost")
	case Transactions:
		return named("partitions end at different moments, so a transaction may come back in only some of them")
	case Deliveries:
		return named("records that wait for delayed delivery are not in the bucket, and are lost")
	case Offsets, ShareProgress, ReplayProgress:
		return carried("No group is beyond the restored records.")
	case TopicSettings, GroupSettings, StreamsGroups, Schemas, Users, ACLs, Quotas:
		return carried("")
	}
	return Cell{}
}

func onImport(k Kind) Cell {
	switch k {
	case Records, TopicSettings, GroupSettings, Offsets, ShareProgress, ReplayProgress, Deliveries, StreamsGroups,
		Transactions, Users, ACLs, Quotas:
		return carried("")
	case Schemas:
		return fromKafka(k)
	}
	return Cell{}
}

// ConfigsFlag gives an import the settings of topics.
const ConfigsFlag = "--configs"

func onImportZooKeeper(k Kind) Cell {
	const fix = "; to keep them, use gregor data meta import instead, or serve with zookeeper.connect"
	switch k {
	case TopicSettings:
		return whenAsked(ConfigsFlag, "the settings of topics, which are in ZooKeeper; give them with --configs")
	case Users, ACLs:
		return named("ACLs, SCRAM credentials and delegation tokens, which are in ZooKeeper" + fix)
	case Quotas, GroupSettings:
		return named("client quotas and the settings of groups, which are in ZooKeeper" + fix)
	case Records, Offsets, ShareProgress, ReplayProgress, Deliveries, StreamsGroups, Transactions, Schemas:
		return onImport(k)
	}
	return Cell{}
}

func onExport(k Kind) Cell {
	switch k {
	case TopicSettings:
		return named("Kafka ignores the topic settings that only gregor has")
	case GroupSettings:
		return named("Kafka ignores the group settings that only gregor has, and with ZooKeeper all of them")
	case Deliveries:
		return named("Kafka does not deliver delayed records; let them be delivered first")
	case Schemas:
		return named("Kafka has no schema registry; start one on the topic that has the schemas")
	case ShareProgress, StreamsGroups:
		return carried("This needs Kafka 4.2, and an export for an older one says so.")
	case Records, Offsets, ReplayProgress, Transactions, Users, ACLs, Quotas:
		return carried("")
	}
	return Cell{}
}

func onGrow(k Kind) Cell {
	switch k {
	case Records, TopicSettings, GroupSettings, Offsets, ShareProgress, ReplayProgress, Deliveries, StreamsGroups,
		Transactions, Schemas, Users, ACLs, Quotas:
		return carried("")
	}
	return Cell{}
}
