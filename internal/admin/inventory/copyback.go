package inventory

func onCopyBack(k Kind) Cell {
	switch k {
	case Records, Offsets, StreamsGroups, Schemas:
		return carried("")
	case Transactions:
		return carried("Committed records return as plain records, and aborted ones do not return.")
	case ShareProgress, ReplayProgress, Deliveries:
		return named("the progress of queues and delays is not returned; let them finish here first")
	case TopicSettings, GroupSettings, Users, ACLs, Quotas:
		return named("changes of settings, users, ACLs and quotas are not returned; repeat them at the source")
	}
	return Cell{}
}
