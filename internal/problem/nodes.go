package problem

// Nodes and the network.
var (
	NoQuorumLeader    = Kind{Name: "no_quorum_leader", Impact: ClientsFail, Page: "operations/cluster-recovery.md"}
	VoterAway         = Kind{Name: "voter_away", Impact: AtRisk, Page: "operations/cluster-operations.md", Strict: true}
	NoController      = Kind{Name: "no_controller", Impact: ClientsFail, Page: "operations/clusters.md"}
	SilentBroker      = Kind{Name: "silent_broker", Impact: AtRisk, Page: "operations/network-faults.md"}
	OfflinePartitions = Kind{Name: "offline_partitions", Impact: ClientsFail, Page: "operations/cluster-operations.md"}
	UnderReplicated   = Kind{
		Name: "under_replicated_partitions", Impact: AtRisk, Page: "operations/cluster-operations.md", Strict: true,
	}
	FewReplicas        = Kind{Name: "few_replicas", Impact: AtRisk, Page: "operations/clusters.md"}
	CutOff             = Kind{Name: "cut_off", Impact: ClientsFail, Page: "operations/network-faults.md", Strict: true}
	DNSOutage          = Kind{Name: "dns_outage", Impact: AtRisk, Page: "operations/network-faults.md", Strict: true}
	ClockDifference    = Kind{Name: "clock_difference", Impact: AtRisk, Page: "operations/clusters.md", Strict: true}
	RevocationList     = Kind{Name: "revocation_list", Impact: AtRisk, Page: "operations/revocation.md", Strict: true}
	UnregisteredBroker = Kind{
		Name: "unregistered_broker", Impact: AtRisk, Page: "operations/cluster-operations.md", Strict: true,
	}
	UnderMinISR = Kind{
		Name: "under_min_isr_partitions", Impact: ClientsFail, Page: "operations/cluster-operations.md", Strict: true,
	}
	MovesPaused        = Kind{Name: "moves_paused", Impact: AtRisk, Page: "operations/automatic-moves.md", Strict: true}
	Maintenance        = Kind{Name: "maintenance", Impact: AtRisk, Page: "operations/automatic-moves.md", Strict: true}
	NodeReplaced       = Kind{Name: "node_replaced", Impact: AtRisk, Page: "operations/automatic-moves.md", Strict: true}
	ReplacementBlocked = Kind{
		Name: "replacement_blocked", Impact: WorkStalled, Page: "operations/automatic-moves.md", Strict: true,
	}
	MoveStalled = Kind{Name: "move_stalled", Impact: WorkStalled, Page: "operations/automatic-moves.md", Strict: true}
)
