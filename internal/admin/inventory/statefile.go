package inventory

func inStateFile(k Kind) Cell {
	switch k {
	case TopicSettings:
		return carried("Except those of mirrors, moves and closed partitions, which the export names.")
	case GroupSettings:
		return carried("Only those of queues. The export names the others.")
	case Users:
		return carried("Without their passwords. Add those to the file.")
	case Schemas:
		return carried("Without their ids and deleted versions.")
	case ACLs, Quotas:
		return carried("")
	case Records, Offsets, ShareProgress, ReplayProgress, Deliveries, StreamsGroups, Transactions:
		return named("a file has no records, progress of groups or transactions; a mirror or a backup copies those")
	}
	return Cell{}
}
