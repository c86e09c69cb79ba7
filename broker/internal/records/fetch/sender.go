package fetch

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/replication/replica"
)

// Replica ids that are not brokers.
const (
	consumerID = -1
	debuggerID = -2 // a tool that compares replicas, and may therefore read from followers at any version
	futureID   = -3 // reads up to the log end, but is no follower; Kafka uses it for a move between disks
)

// sender is who a request says it comes from.
type sender struct {
	replicaID   int32
	brokerEpoch int64 // -1 if it does not say
}

func senderOf(r *kmsg.FetchRequest) sender {
	switch {
	case r.Version >= replicaStateVersion:
		return sender{r.ReplicaState.ID, r.ReplicaState.Epoch}
	case r.Version < batchVersion && r.ReplicaID >= 0:
		// Some old consumers leave the field at 0. No broker replicates with these versions, which lack leader epochs,
		// and the position of a consumer must never count as a copy of the records.
		return sender{consumerID, -1}
	}
	return sender{r.ReplicaID, -1}
}

// isKafkaGo reports whether a request has the form of kafka-go's. Java uses a session with that version.
func isKafkaGo(r *kmsg.FetchRequest) bool { return r.Version == 10 && r.SessionEpoch < 0 }

// follows reports whether s is served as a follower of a partition. Where there is only one replica, everyone is a
// consumer.
func (s sender) follows(l *replica.Leadership) bool { return s.replicaID >= 0 && l.Replicated() }
