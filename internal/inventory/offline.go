package inventory

func onRestore(k Kind) Cell {
	switch k {
	case Records, TopicSettings, GroupSettings, Offsets, ShareProgress, ReplayProgress, Deliveries, StreamsGroups,
		Transactions, Schemas, Users, ACLs, Quotas:
		return carried("")
	}
	return Cell{}
}

func onImport(k Kind) Cell {
	switch k {
	case Records, TopicSettings, GroupSettings, Offsets, ShareProgress, ReplayProgress, Deliveries, StreamsGroups,
		Transactions, Schemas, Users, ACLs, Quotas:
		return carried("")
	}
	return Cell{}
}

func onExport(k Kind) Cell {
	switch k {
	case Records, TopicSettings, GroupSettings, Offsets, ShareProgress, ReplayProgress, Deliveries, StreamsGroups,
		Transactions, Schemas, Users, ACLs, Quotas:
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
