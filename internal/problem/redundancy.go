package problem

// The next failure.
var (
	// NoSpareReplica means that replicated topics need all their replicas for `acks=all`, so a restart stops writes.
	// Symptom: nodes.
	// Fix: add replicas with `gregor topic replicas`, or lower `min.insync.replicas`.
	NoSpareReplica = Kind{
		Name: "no_spare_replica", Impact: AtRisk, Page: "reference/replication.md#surviving-the-next-failure", Strict: true,
	}

	// DependsOnNode means that topics have one replica, or the cluster is too small to lose a node.
	// Symptom: nodes.
	// Fix: add replicas or nodes, as the message says.
	DependsOnNode = Kind{
		Name: "depends_on_node", Impact: AtRisk, Page: "reference/replication.md#surviving-the-next-failure",
	}

	// DependsOnRack means that the loss of one rack would stop writes or the quorum.
	// Symptom: nodes.
	// Fix: use three racks, and run `gregor cluster balance`.
	DependsOnRack = Kind{
		Name: "depends_on_rack", Impact: AtRisk, Page: "reference/replication.md#surviving-the-next-failure",
	}
)
