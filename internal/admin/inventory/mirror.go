package inventory

// The flags of a mirror link that ask for kinds of state.
const (
	GroupsFlag      = "--groups"
	ACLsFlag        = "--acls"
	CredentialsFlag = "--credentials"
)

func withGroups() Cell {
	return whenAsked(GroupsFlag, "no group offsets are copied; add --groups '.*' if consumers are to go on where they are")
}

func onPromote(k Kind) Cell {
	switch k {
	case Records, TopicSettings, Schemas:
		return carried("")
	case Offsets, GroupSettings, ShareProgress, StreamsGroups:
		return withGroups()
	case ReplayProgress:
		return carried("")
	case Deliveries:
		return carried("While records wait, their target must be closed at the source.")
	case Transactions:
		return carried("The outcome of each transaction is carried. Producers get new ids when they restart.")
	case Users:
		return whenAsked(CredentialsFlag, "users are not copied; create them here, or give the link --credentials").
			noting("Delegation tokens are not carried.")
	case ACLs:
		return whenAsked(ACLsFlag, "ACLs are not copied; create them here, or give the link --acls")
	case Quotas:
		return carried("")
	}
	return Cell{}
}

func onFailover(k Kind) Cell {
	switch k {
	case Records:
		return carried("What the source accepted after the last contact is missing.")
	case Offsets, ShareProgress, ReplayProgress, Deliveries:
		return onPromote(k).noting("Work that was done after the last copy is done again.")
	case Transactions:
		return named("open transactions are aborted, and so are those that were committed after the last point that all " +
			"topics had reached")
	case Schemas:
		return carried("New ids start 100,000 higher, because the last schemas may be missing.")
	case TopicSettings, GroupSettings, StreamsGroups, Users, ACLs, Quotas:
		return onPromote(k)
	}
	return Cell{}
}

func fromKafka(k Kind) Cell {
	switch k {
	case ShareProgress:
		return withGroups().noting("Unless a partition has no lag, finished jobs above its start offset are delivered again.")
	case ReplayProgress, Deliveries:
		return carried("Only gregor has this state.")
	case Schemas:
		return carried("The registry must keep them in the topic `_schemas`.")
	case Users:
		return named("Kafka does not reveal passwords; create the users and their delegation tokens again")
	case Records, TopicSettings, GroupSettings, Offsets, StreamsGroups, Transactions, ACLs, Quotas:
		return onPromote(k)
	}
	return Cell{}
}
