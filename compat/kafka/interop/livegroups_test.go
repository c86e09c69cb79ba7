package interop

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/compat/harness"
	"gregor/compat/internal/poll"
)

// liveGroups are a classic, a consumer and a share group with one member each, and a streams group. The members send
// plain requests, because a client would hide that its membership was lost by joining again.
type liveGroups struct {
	name  string // of their topic, and the beginning of their ids
	topic [16]byte

	streams                   *liveStreams
	classicMember             string
	generation                int32
	consumerEpoch, shareEpoch int32
	configs                   map[string]map[string]string // by group id
	// unfinished has the records that the share group has yet to finish, with their next delivery count.
	unfinished map[int64]int16
}

const (
	liveMember  = "AAAAAAAAAAAAAAAAAAAAAg"
	liveRecords = 20
)

// session is a connection to one broker.
type session struct {
	t      *testing.T
	ctx    context.Context
	client *kgo.Client
}

func newSession(t *testing.T, b *harness.Broker) session {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	return session{t, ctx, b.Client(t)}
}

// until repeats a step that reports an error or that it is not done yet.
func (s session) until(what string, step func() (done bool, code int16)) {
	s.t.Helper()
	poll.Until(s.t, time.Minute, func() error {
		done, code := step()
		err := kerr.ErrorForCode(code)
		if err != nil && !kerr.IsRetriable(err) {
			s.t.Fatalf("%s: %v", what, err)
		}
		if err != nil || !done {
			return fmt.Errorf("%s is not done: %v", what, err)
		}
		return nil
	})
}

func send[R kmsg.Response](s session, r kmsg.Request) R {
	s.t.Helper()
	resp, err := s.client.SeedBrokers()[0].Request(s.ctx, r)
	if err != nil {
		s.t.Fatalf("%s: %v", kmsg.NameForKey(r.Key()), err)
	}
	return resp.(R)
}

// startLiveGroups creates a topic and the groups, and has the share group finish some of its records.
func startLiveGroups(t *testing.T, b *harness.Broker, name string) *liveGroups {
	t.Helper()
	b.Create(t, 1, nil, name)
	s := newSession(t, b)
	g := &liveGroups{name: name, configs: make(map[string]map[string]string), unfinished: make(map[int64]int16)}
	for offset := range int64(liveRecords) {
		record := &kgo.Record{Topic: name, Value: fmt.Append(nil, offset)}
		if err := s.client.ProduceSync(s.ctx, record).FirstErr(); err != nil {
			t.Fatal(err)
		}
		g.unfinished[offset] = 1
	}
	metadata := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &name}}}
	g.topic = send[*kmsg.MetadataResponse](s, metadata).Topics[0].TopicID
	g.useAndDelete(s, g.id("share"))
	g.configure(s, "consumer", "consumer.session.timeout.ms", new("60000"))
	g.configure(s, "share", "share.session.timeout.ms", new("60000"))
	g.configure(s, "share", "share.auto.offset.reset", new("earliest"))
	g.configure(s, "share", "share.delivery.count.limit", new("10"))
	s.until("finding the coordinator", func() (bool, int16) {
		r := &kmsg.FindCoordinatorRequest{CoordinatorKeys: []string{name}}
		return true, send[*kmsg.FindCoordinatorResponse](s, r).Coordinators[0].ErrorCode
	})
	g.joinClassic(s)
	s.until("joining the consumer group", func() (bool, int16) { return g.consumerHeartbeat(s, false) })
	s.until("confirming the assignment", func() (bool, int16) {
		_, code := g.consumerHeartbeat(s, true)
		return true, code
	})
	s.until("joining the share group", func() (bool, int16) { return g.shareHeartbeat(s) })
	g.joinStreams(s)
	g.work(s)
	return g
}

func (g *liveGroups) id(kind string) string { return g.name + "-" + kind }

// useAndDelete commits an offset for a group without members, and deletes that group. Kafka creates it again when it
// replays the offset, and must be rid of it before it meets a share group of the same id.
func (g *liveGroups) useAndDelete(s session, id string) {
	s.t.Helper()
	admin, offsets := kadm.NewClient(s.client), make(kadm.Offsets)
	offsets.AddOffset(g.name, 0, 1, -1)
	if err := admin.CommitAllOffsets(s.ctx, id, offsets); err != nil {
		s.t.Fatal(err)
	}
	if _, err := admin.DeleteGroup(s.ctx, id); err != nil {
		s.t.Fatal(err)
	}
}

// configure sets a key of a group, or removes it if value is nil.
func (g *liveGroups) configure(s session, kind, key string, value *string) {
	s.t.Helper()
	id, change := g.id(kind), kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Value: value}
	if g.configs[id] == nil {
		g.configs[id] = make(map[string]string)
	}
	if value == nil {
		change.Op = kmsg.IncrementalAlterConfigOpDelete
		delete(g.configs[id], key)
	} else {
		g.configs[id][key] = *value
	}
	r := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: id,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{change},
	}}}
	s.until("configuring "+id, func() (bool, int16) {
		return true, send[*kmsg.IncrementalAlterConfigsResponse](s, r).Resources[0].ErrorCode
	})
}

func (g *liveGroups) joinClassic(s session) {
	s.t.Helper()
	subscription := kmsg.ConsumerMemberMetadata{Topics: []string{g.name}}
	join := &kmsg.JoinGroupRequest{
		Group: g.id("classic"), SessionTimeoutMillis: 600_000, RebalanceTimeoutMillis: 60_000, ProtocolType: "consumer",
		Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: subscription.AppendTo(nil)}},
	}
	s.until("joining the classic group", func() (bool, int16) {
		resp := send[*kmsg.JoinGroupResponse](s, join)
		if resp.ErrorCode == kerr.MemberIDRequired.Code {
			join.MemberID = resp.MemberID
			return false, 0
		}
		g.classicMember, g.generation = resp.MemberID, resp.Generation
		return true, resp.ErrorCode
	})
	assignment := kmsg.ConsumerMemberAssignment{
		Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: g.name, Partitions: []int32{0}}},
	}
	s.until("assigning in the classic group", func() (bool, int16) {
		return true, send[*kmsg.SyncGroupResponse](s, &kmsg.SyncGroupRequest{
			Group: join.Group, Generation: g.generation, MemberID: g.classicMember,
			ProtocolType: &join.ProtocolType, Protocol: &join.Protocols[0].Name,
			GroupAssignment: []kmsg.SyncGroupRequestGroupAssignment{
				{MemberID: g.classicMember, MemberAssignment: assignment.AppendTo(nil)}},
		}).ErrorCode
	})
}

// consumerHeartbeat sends all fields, so that the response has the assignment, and reports whether that has the topic.
func (g *liveGroups) consumerHeartbeat(s session, owning bool) (assigned bool, code int16) {
	r := &kmsg.ConsumerGroupHeartbeatRequest{
		Group: g.id("consumer"), MemberID: liveMember, MemberEpoch: g.consumerEpoch, RebalanceTimeoutMillis: 60_000,
		SubscribedTopicNames: []string{g.name}, Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
	}
	if owning {
		r.Topics = append(r.Topics, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: g.topic, Partitions: []int32{0}})
	}
	resp := send[*kmsg.ConsumerGroupHeartbeatResponse](s, r)
	if resp.ErrorCode == 0 {
		g.consumerEpoch = resp.MemberEpoch
	}
	return resp.Assignment != nil && len(resp.Assignment.Topics) == 1, resp.ErrorCode
}

// shareHeartbeat is like consumerHeartbeat.
func (g *liveGroups) shareHeartbeat(s session) (assigned bool, code int16) {
	resp := send[*kmsg.ShareGroupHeartbeatResponse](s, &kmsg.ShareGroupHeartbeatRequest{
		GroupID: g.id("share"), MemberID: liveMember, MemberEpoch: g.shareEpoch, SubscribedTopicNames: []string{g.name},
	})
	if resp.ErrorCode == 0 {
		g.shareEpoch = resp.MemberEpoch
	}
	return resp.Assignment != nil && len(resp.Assignment.TopicPartitions) == 1, resp.ErrorCode
}

// acquire opens a share session and fetches until it has as many records as are unfinished. It returns their delivery
// counts and the next epoch of the session.
func (g *liveGroups) acquire(s session) (acquired map[int64]int16, epoch int32) {
	s.t.Helper()
	acquired = make(map[int64]int16)
	r := &kmsg.ShareFetchRequest{
		GroupID: new(g.id("share")), MemberID: new(liveMember), MaxWaitMillis: 100, MinBytes: 1, MaxBytes: 1 << 20,
		MaxRecords: 100, BatchSize: 100,
		Topics: []kmsg.ShareFetchRequestTopic{
			{TopicID: g.topic, Partitions: make([]kmsg.ShareFetchRequestTopicPartition, 1)}},
	}
	s.until("fetching for the share group", func() (bool, int16) {
		resp := send[*kmsg.ShareFetchResponse](s, r)
		r.ShareSessionEpoch++
		if resp.ErrorCode != 0 || len(resp.Topics) == 0 {
			return false, resp.ErrorCode
		}
		p := resp.Topics[0].Partitions[0]
		for _, records := range p.AcquiredRecords {
			for offset := records.FirstOffset; offset <= records.LastOffset; offset++ {
				acquired[offset] = records.DeliveryCount
			}
		}
		return len(acquired) >= len(g.unfinished), p.ErrorCode
	})
	return acquired, r.ShareSessionEpoch
}

// work expects to get just the unfinished records. It accepts and rejects some, with gaps, and releases the others.
func (g *liveGroups) work(s session) {
	s.t.Helper()
	acquired, epoch := g.acquire(s)
	if !maps.Equal(acquired, g.unfinished) {
		s.t.Fatalf("%s gets offsets with delivery counts %v, want %v", g.id("share"), acquired, g.unfinished)
	}
	const accept, release, reject = 1, 2, 3
	var p kmsg.ShareAcknowledgeRequestTopicPartition
	for i, offset := range slices.Sorted(maps.Keys(acquired)) {
		verdict := []int8{accept, release, release, reject, release}[i%5]
		p.AcknowledgementBatches = append(p.AcknowledgementBatches,
			kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{
				FirstOffset: offset, LastOffset: offset, AcknowledgeTypes: []int8{verdict}})
		if g.unfinished[offset]++; verdict != release {
			delete(g.unfinished, offset)
		}
	}
	resp := send[*kmsg.ShareAcknowledgeResponse](s, &kmsg.ShareAcknowledgeRequest{
		GroupID: new(g.id("share")), MemberID: new(liveMember), ShareSessionEpoch: epoch,
		Topics: []kmsg.ShareAcknowledgeRequestTopic{
			{TopicID: g.topic, Partitions: []kmsg.ShareAcknowledgeRequestTopicPartition{p}}},
	})
	if resp.ErrorCode != 0 || resp.Topics[0].Partitions[0].ErrorCode != 0 {
		s.t.Fatalf("acknowledging: %+v", resp)
	}
}

// resume checks that the members go on with their epochs and assignments, and the groups with their settings and
// unfinished records.
func (g *liveGroups) resume(t *testing.T, b *harness.Broker) {
	t.Helper()
	s, before := newSession(t, b), *g
	s.until("heartbeat in the classic group", func() (bool, int16) {
		r := &kmsg.HeartbeatRequest{Group: g.id("classic"), Generation: g.generation, MemberID: g.classicMember}
		return true, send[*kmsg.HeartbeatResponse](s, r).ErrorCode
	})
	s.until("heartbeat in the consumer group", func() (bool, int16) { return g.consumerHeartbeat(s, true) })
	s.until("heartbeat in the share group", func() (bool, int16) { return g.shareHeartbeat(s) })
	if g.consumerEpoch != before.consumerEpoch || g.shareEpoch != before.shareEpoch {
		t.Errorf("%s: the consumer's epoch went from %d to %d, the share member's from %d to %d",
			g.name, before.consumerEpoch, g.consumerEpoch, before.shareEpoch, g.shareEpoch)
	}
	g.streams.resume(s)
	for id, want := range g.configs {
		r := &kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{
			{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: id}}}
		got := make(map[string]string)
		for _, c := range send[*kmsg.DescribeConfigsResponse](s, r).Resources[0].Configs {
			if c.Source == kmsg.ConfigSourceGroupConfig {
				got[c.Name] = *c.Value
			}
		}
		if !maps.Equal(got, want) {
			t.Errorf("%s has the settings %v, want %v", id, got, want)
		}
	}
	g.work(s)
}

const shareVersion = "share.version"

func setShareVersion(t *testing.T, b *harness.Broker, level int16, upgradeType int8) {
	t.Helper()
	resp := send[*kmsg.UpdateFeaturesResponse](newSession(t, b), &kmsg.UpdateFeaturesRequest{
		TimeoutMillis: 60_000,
		FeatureUpdates: []kmsg.UpdateFeaturesRequestFeatureUpdate{
			{Feature: shareVersion, MaxVersionLevel: level, UpgradeType: upgradeType}},
	})
	if resp.ErrorCode != 0 {
		t.Fatalf("%s=%d: %v", shareVersion, level, kerr.ErrorForCode(resp.ErrorCode))
	}
}

func wantShareVersion(t *testing.T, b *harness.Broker, want int16) {
	t.Helper()
	r := kmsg.NewPtrApiVersionsRequest()
	r.ClientSoftwareName, r.ClientSoftwareVersion = "interop", "1"
	resp, got := send[*kmsg.ApiVersionsResponse](newSession(t, b), r), int16(0)
	for _, f := range resp.FinalizedFeatures {
		if f.Name == shareVersion {
			got = f.MaxVersionLevel
		}
	}
	if got != want {
		t.Errorf("%s is %d, want %d; error %d", shareVersion, got, want, resp.ErrorCode)
	}
}
