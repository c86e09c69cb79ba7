package consumergroup

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
	"gregor/broker/internal/core/kafkaerr"
)

// wantStorable fails if the write of an event would take most of a segment of __consumer_offsets, which has 100 MiB by
// default. A write that does not fit is taken back, and if the group then repeats the event, it never gets past it.
func wantStorable(t *testing.T, records []group.Record) {
	t.Helper()
	size := 0
	for _, r := range records {
		size += len(r.Key) + len(r.Value)
	}
	if size > 64<<20 {
		t.Fatalf("an event writes %d bytes", size)
	}
}

func TestMembersWithLongIDsCanTimeOutTogether(t *testing.T) {
	f := newFixture(t)
	g, code := New(strings.Repeat("g", grouprecord.MaxNameLength), f), int16(0)
	for i := 0; i < 1200 && code == 0; i++ {
		code = g.Heartbeat(f.now, f, f.caller(), join(fmt.Sprint(i), names())).Replies[0].Response.(*response).ErrorCode
	}
	f.now.Timer += session
	wantStorable(t, g.Tick(f.now).Writes[0].Records)
	f.equal("last join", errorName(code), "GROUP_MAX_SIZE_REACHED")
	f.equal("members", g.MemberCount(), 0)
}

func TestGroupWithLongIDsIsNotUpgraded(t *testing.T) {
	f := newFixture(t)
	roster := f.roster("", "")
	for i := range 1200 {
		roster.Members = append(roster.Members, roster.Members[0])
		roster.Members[i].ID = fmt.Sprint(i)
	}
	_, records, err := FromClassic(f.now, strings.Repeat("g", grouprecord.MaxNameLength), f, roster, false)
	wantStorable(t, records)
	f.equal("error", errorName(kafkaerr.Code(err)), "GROUP_ID_NOT_FOUND")
}

// The downgrade is part of the event that removes the last consumer, which could otherwise never leave.
func TestGroupTooLargeForOneRecordIsNotDowngraded(t *testing.T) {
	f := newFixture(t)
	r := f.classicJoin("", "")
	subscription := kmsg.ConsumerMemberMetadata{UserData: make([]byte, 1_000_000)}
	r.Protocols[0].Metadata = subscription.AppendTo(nil)
	for i := range 40 {
		r.MemberID = fmt.Sprint(i)
		f.g.Join(f.now, f, f.caller(), r)
		if _, _, ok := f.g.ToClassic(); i == 0 && !ok || i == 39 && ok {
			t.Fatalf("downgrade of %d members: %t", f.g.MemberCount(), ok)
		}
	}
}

func TestLargeMatchesAreStoredInSeveralEvents(t *testing.T) {
	f := newFixture(t)
	var topics []string
	for i := range 1100 {
		topics = append(topics, fmt.Sprintf("%0249d", i))
	}
	for i := range MaxRegexes {
		f.send(join(fmt.Sprint(i), names(), regex(fmt.Sprint(".*|", i))))
	}
	due := func() map[string][]string {
		matches := make(map[string][]string)
		for _, expr := range f.g.DueRegexes(f.now) {
			matches[expr] = topics
		}
		f.wait(resolveInterval)
		return matches
	}
	wantStorable(t, f.g.RegexesResolved(f.now, due()).Writes[0].Records)
	before := len(f.g.matches)
	f.g.RegexesResolved(f.now, due())
	f.equal("more are resolved", len(f.g.matches) > before, true)
}
