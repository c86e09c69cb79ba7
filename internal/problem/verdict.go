package problem

import (
	"cmp"
	"slices"
)

// Purpose is the question that a verdict answers.
type Purpose int

const (
	// Readiness asks whether the broker that has reported the problems can serve.
	Readiness Purpose = iota
	// Health asks whether clients can write and read.
	Health
	// StrictHealth also fails on serious warnings.
	StrictHealth
	// ClusterStatus asks whether a rolling restart may go on, so only the warnings that should hold it up count.
	ClusterStatus
	// NodeStop asks whether all nodes run, and one that stops could return. The brokers judge their replicas themselves.
	NodeStop
	// NodeStopByMetadata is NodeStop if a broker runs Apache Kafka. Then all replicas must be in sync.
	NodeStopByMetadata
)

// Verdict has each problem of a list once, in the order of the list.
type Verdict struct {
	Failures, Warnings, Notes List
	// Impairment is a clause that rules out the word "healthy" even without failures, or is empty.
	Impairment string
}

// Verdict judges the problems. Every health check, route and exit code follows from it.
func (l List) Verdict(purpose Purpose) Verdict {
	v := Verdict{Impairment: cmp.Or(l.Impairment(), l.fragility())}
	for _, p := range l {
		switch {
		case p.fails(purpose):
			v.Failures = append(v.Failures, p)
		case p.Kind.Impact == Note:
			v.Notes = append(v.Notes, p)
		default:
			v.Warnings = append(v.Warnings, p)
		}
	}
	return v
}

func (p Problem) fails(purpose Purpose) bool {
	switch purpose {
	case Readiness:
		// All brokers can report the faults of partitions or of another node at once, while they serve.
		return p.Fails && p.Kind != DisputedRecords && p.Kind != MetadataDiverged && !p.failsEveryBroker()
	case StrictHealth:
		return p.Fails || p.Kind.Strict && p.Kind.Impact != Note
	case ClusterStatus:
		return p.Fails || p.Kind.Strict && (p.Kind.DataMissing || p.Kind.Impact == ClientsFail)
	case NodeStop:
		return List{p}.Has(UnregisteredBroker, SilentBroker, VoterAway, NoController, NoQuorumLeader) || p.breaksRestart()
	case NodeStopByMetadata:
		return p.fails(NodeStop) || List{p}.Has(UnderReplicated, UnderMinISR, OfflinePartitions)
	}
	return p.Fails
}

// breaksRestart reports whether a broker that restarts would not start, rejoin or accept logins. All brokers can have
// such a problem at once while they serve, so it must not fail their probes. A problem that a restart cures, or leaves as
// it is, does not belong here. testdata/verdicts.md has the decision for each kind.
func (p Problem) breaksRestart() bool {
	if p.Kind == CertificateExpired {
		return p.Subject.Type == BrokerType // and not that of a mirror link
	}
	return List{p}.Has(StaleLogin, RenewalRejected, RevocationList, StaleOAuthKeys,
		ZooKeeperUnreachable, DNSOutage, CutOff, LargePacketsLost)
}

// failsEveryBroker reports whether a problem of one broker keeps producers from writing through any of them.
func (p Problem) failsEveryBroker() bool { return p.Kind == UnderMinISR || p.Kind == RegistryMissing }

// A broker's own check sets Problem.Fails. These methods set it for all other problems, in a copy of the list.

// For returns a broker's own problems, of which only those fail that fail the purpose.
func (l List) For(purpose Purpose) List {
	return l.failing(func(p Problem) bool { return p.fails(purpose) })
}

// OfAnotherBroker returns problems that another broker has found. They fail no probe here unless producers fail.
func (l List) OfAnotherBroker() List { return l.failing(Problem.failsEveryBroker) }

// SeenByBroker returns problems that a broker has derived from the metadata. While a new cluster forms, it is not
// healthy before all nodes have registered.
func (l List) SeenByBroker(forming bool) List {
	return l.failing(func(p Problem) bool { return p.Kind == UnderMinISR || forming && p.Kind == UnregisteredBroker })
}

// SeenByCommand returns problems that a command has derived from the metadata. None is the fault of the broker that
// has answered, so none fails Readiness.
func (l List) SeenByCommand(purpose Purpose) List {
	return l.failing(func(p Problem) bool { return p.Kind.Impact == ClientsFail && purpose != Readiness })
}

// AmongBrokers returns the problems of a cluster with so many running brokers. Full disks fail once all have one.
func (l List) AmongBrokers(brokers int) List {
	isFull := func(p Problem) bool { return List{p}.Has(WritesStopped, DiskFull) }
	full := map[Subject]bool{}
	for _, p := range l.Where(isFull) {
		full[p.Subject] = true
	}
	return l.failing(func(p Problem) bool { return p.Fails || isFull(p) && len(full) >= brokers })
}

func (l List) failing(fails func(Problem) bool) List {
	l = slices.Clone(l)
	for i, p := range l {
		l[i].Fails = fails(p)
	}
	return l
}

// Unavailable reports whether the problems that were derived from the metadata keep some partition from taking writes.
func (l List) Unavailable() bool { return l.Has(NoQuorumLeader, OfflinePartitions, UnderMinISR) }

// Impairment returns a clause that says why the list rules out the word "healthy", or "" if it does not.
func (l List) Impairment() string {
	has := func(i Impact) bool {
		return slices.ContainsFunc(l, func(p Problem) bool { return p.Kind.Impact == i })
	}
	switch {
	case l.DataMissing():
		return "data is missing"
	case has(ClientsFail):
		return "some clients fail"
	case has(WorkStalled):
		return "work is stalled"
	case l.Has(SilentBroker):
		return "a broker did not answer"
	}
	return ""
}

// fragility returns a clause that says why the cluster may not survive the next failure, or "". Like an impairment, it
// rules out the word "healthy".
func (l List) fragility() string {
	switch {
	case l.Has(UnregisteredBroker, VoterAway):
		return "a node is away"
	case l.Has(UnderReplicated):
		return "replicas are not in sync"
	case l.Has(NoSpareReplica, DependsOnNode):
		return "the loss of one node would stop writes"
	case l.Has(DependsOnRack):
		return "the loss of one rack would stop writes"
	}
	return ""
}
