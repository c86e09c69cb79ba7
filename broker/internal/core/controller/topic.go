package controller

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"

	"gregor/internal/meta"
)

// Topic is one topic as the tree has it.
type Topic struct {
	Name string
	ID   [16]byte
	// Partitions is indexed by partition number.
	Partitions []Partition
	// Config is the topic's own keys, never nil.
	Config map[string]string
	// Deleting says that the topic is marked for deletion: its replicas are to be removed and CompleteDelete called.
	Deleting bool

	noID    bool  // the tree has none
	version int32 // of its node
}

// Partition is one partition's assignment and leadership.
type Partition struct {
	Replicas []int32
	ISR      []int32
	// Leader is -1 when no live replica may lead.
	Leader      int32
	LeaderEpoch int32
	// Version is that of the state's node, ControllerEpoch that of the controller that wrote it.
	Version         int32
	ControllerEpoch int32
	// Adding and Removing are those of Replicas that a reassignment in progress adds and removes (KIP-455).
	Adding, Removing []int32
	// Recovering says that the leader was elected uncleanly and has not reported its recovery yet (KIP-704).
	Recovering bool
	// ELR are the eligible leader replicas (KIP-966): they are outside the ISR but have every committed record, because
	// nothing has been committed since they left. LastKnownELR were eligible until they lost records, or may have.
	ELR, LastKnownELR []int32
	// Unverified are members of the ISR or ELR whose brokers cannot prove that their logs are current. They lead only
	// after a comparison with the log of another member.
	Unverified []int32
	// UncleanEpoch is the latest leader epoch that began with an unclean election, or may have: Apache Kafka and
	// earlier releases keep no such record. All later elections were clean. It is not kept for a partition with one
	// replica, unless it is Recovering.
	UncleanEpoch int32
}

// keepsUncleanEpoch reports whether the stored state has UncleanEpoch. A leader that is Recovering needs it at each
// start, to tell whether its log has already skipped the offsets that the election lost.
func (p *Partition) keepsUncleanEpoch() bool { return len(p.Replicas) != 1 || p.Recovering }

// SetState replaces everything but the assignment with a stored state, whose node has the given version.
func (p *Partition) SetState(s meta.PartitionState, version int32) {
	p.Leader, p.LeaderEpoch, p.ISR, p.Recovering = s.Leader, s.LeaderEpoch, s.ISR, s.LeaderRecoveryState != 0
	p.Version, p.ControllerEpoch = version, s.ControllerEpoch
	p.ELR, p.LastKnownELR, p.Unverified, p.UncleanEpoch = s.ELR, s.LastKnownELR, s.Unverified, 0
	if s.UncleanEpoch != nil {
		p.UncleanEpoch = *s.UncleanEpoch
	} else if p.keepsUncleanEpoch() {
		p.UncleanEpoch = s.LeaderEpoch
	}
}

// State returns the partition's state as it is stored.
func (p *Partition) State() meta.PartitionState {
	s := meta.PartitionState{
		ControllerEpoch: p.ControllerEpoch, Leader: p.Leader, LeaderEpoch: p.LeaderEpoch, ISR: p.ISR,
		ELR: p.ELR, LastKnownELR: p.LastKnownELR, Unverified: p.Unverified,
	}
	if p.Recovering {
		s.LeaderRecoveryState = 1
	}
	if p.UncleanEpoch != p.LeaderEpoch && p.keepsUncleanEpoch() {
		s.UncleanEpoch = new(p.UncleanEpoch)
	}
	return s
}

// NewID makes an id for a topic or a cluster: a random UUID (RFC 9562 version 4), which is never one of Kafka's reserved ids and whose text
// never begins with "-", as tools could take it for an option.
func NewID() [16]byte {
	for {
		var id [16]byte
		rand.Read(id[:]) // never fails
		id[6] = id[6]&0x0f | 0x40
		id[8] = id[8]&0x3f | 0x80
		if FormatID(id)[0] != '-' {
			return id
		}
	}
}

// FormatID is an id's text: 22 characters of base64 for URLs.
func FormatID(id [16]byte) string { return base64.RawURLEncoding.EncodeToString(id[:]) }

// ParseID reads what FormatID writes.
func ParseID(s string) (id [16]byte, err error) {
	b, err := base64.RawURLEncoding.DecodeString(s)
	if err != nil || len(b) != len(id) {
		return id, fmt.Errorf("id %q is not 22 characters of base64", s)
	}
	return [16]byte(b), nil
}

// decodeTopic reads /brokers/topics/<name>. Partitions have no state yet.
func decodeTopic(name string, data []byte) (Topic, error) {
	n, err := meta.DecodeTopic(data)
	if err != nil {
		return Topic{}, at(meta.TopicPath(name), err)
	}
	t := Topic{Name: name, ID: n.ID, noID: n.ID == [16]byte{}, Partitions: make([]Partition, len(n.Replicas))}
	for i := range t.Partitions {
		replicas, ok := n.Replicas[int32(i)]
		if !ok {
			return Topic{}, fmt.Errorf("%w: %s: %d partitions, but none with number %d", meta.ErrBadNode, meta.TopicPath(name), len(t.Partitions), i)
		}
		t.Partitions[i] = Partition{
			Replicas: replicas, Adding: n.Adding[int32(i)], Removing: n.Removing[int32(i)], Leader: -1, LeaderEpoch: -1,
		}
	}
	return t, nil
}

// encodeTopic is the reverse of decodeTopic.
func encodeTopic(t *Topic) []byte {
	n := meta.TopicNode{ID: t.ID, Replicas: make(meta.Replicas, len(t.Partitions)), Adding: meta.Replicas{}, Removing: meta.Replicas{}}
	for i := range t.Partitions {
		p := &t.Partitions[i]
		n.Replicas[int32(i)] = p.Replicas
		if len(p.Adding) > 0 {
			n.Adding[int32(i)] = p.Adding
		}
		if len(p.Removing) > 0 {
			n.Removing[int32(i)] = p.Removing
		}
	}
	return n.Encode()
}
