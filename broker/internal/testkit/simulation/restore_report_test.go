//go:build simulation

package simulation

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/admin/inventory"
	"gregor/internal/testkit/apptest"
	"gregor/internal/testkit/seedtest"
)

// reportTest is a single broker with the application, and with topics about which a restore has more to say.
type reportTest struct {
	*run
	t      *testing.T
	client *kgo.Client
	admin  *kadm.Client
	report string
}

func (x *reportTest) connect() {
	if x.client != nil {
		x.client.Close()
	}
	x.client = x.app.Operator(x.addresses())
	x.admin = kadm.NewClient(x.client)
}

// fill creates a topic with three records of some age.
func (x *reportTest) fill(topic string, age time.Duration, settings ...string) {
	keys := map[string]*string{}
	for pair := range slices.Chunk(settings, 2) {
		keys[pair[0]] = &pair[1]
	}
	_, err := x.admin.CreateTopic(x.ctx, 1, 1, keys, topic)
	x.check(err)
	for range 3 {
		x.write(topic, age)
		x.sleep(2 * time.Second)
	}
}

func (x *reportTest) write(topic string, age time.Duration) int64 {
	record := &kgo.Record{Topic: topic, Value: []byte("v"), Timestamp: time.Now().Add(-age)}
	x.check(x.client.ProduceSync(x.ctx, record).FirstErr())
	return record.Offset
}

// says returns the first group of a pattern in the report.
func (x *reportTest) says(pattern string) string {
	match := regexp.MustCompile(pattern).FindStringSubmatch(x.report)
	if match == nil {
		x.t.Errorf("the report lacks %s", pattern)
		return ""
	}
	return match[1]
}

func (x *reportTest) want(what string, got, want any) {
	if fmt.Sprint(got) != fmt.Sprint(want) {
		x.t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

// loseBroker returns a time after which the broker has done more, and then has been away for twenty minutes.
func (x *reportTest) loseBroker() (at time.Time) {
	x.fill("expiring", 50*time.Minute, "retention.ms", "3600000")
	x.fill("lasting", 0)
	x.fill("cache", 0, "gregor.backup.enable", "false")
	var offsets kadm.Offsets
	offsets.AddOffset("cache", 0, 3, -1)
	x.check(x.admin.CommitAllOffsets(x.ctx, "ahead", offsets))
	x.check(x.app.Hang(x.ctx, apptest.Bank))
	promised := x.awaitBackup()
	x.sleep(time.Second)
	at = time.Now()
	x.fill("later", 0, "remote.storage.enable", "true", "segment.ms", "1000")
	x.sleep(time.Minute)
	x.kill(x.nodes[0])
	x.app.Kill()
	x.app.Moved(apptest.Move{Path: inventory.RestoreMoment, CopiedUpTo: promised, OneMoment: true})
	x.sleep(20 * time.Minute)
	return at
}

func (x *reportTest) restoreAt(at time.Time) {
	n, before := x.nodes[0], len(x.journal.String())
	x.emptyDisk(n)
	x.check(errors.Join(x.runRestore(n, at), n.moveToSimulatedDisk()))
	x.report = x.journal.String()[before:]
	x.startNodes()
	x.sleep(time.Minute)
	x.connect()
}

func (x *reportTest) checkTopics() {
	starts, errStarts := x.admin.ListStartOffsets(x.ctx)
	stable, errStable := x.admin.ListCommittedOffsets(x.ctx)
	ends, errEnds := x.admin.ListEndOffsets(x.ctx)
	x.check(errors.Join(errStarts, errStable, errEnds))
	delete(ends, "_schemas")
	x.want("topics", len(ends), len(regexp.MustCompile(`(?m)^\S+ +\d+ +\d+ `).FindAllString(x.report, -1)))
	expiring, skipping := x.says(`Retention may delete the oldest records of (.*) soon`), x.says(`those of lost records: (.*)`)
	for topic, partitions := range ends {
		x.want("partitions of "+topic, len(partitions), x.says(`(?m)^`+topic+` +(\d+) `))
		quoted := fmt.Sprintf("%q", topic)
		x.want("retention has shortened "+topic, starts[topic][0].Offset > 0, strings.Contains(expiring, quoted))
		for n, end := range partitions {
			x.want("offsets are skipped in "+topic, end.Offset > 1e6, strings.Contains(skipping, quoted))
			x.want("the end of the transactions in "+topic, stable[topic][n].Offset, end.Offset)
		}
	}
	for _, topic := range []string{"lasting", "cache"} {
		x.want("records of "+topic, x.count(topic), x.says(`(?m)^`+topic+` +\d+ +(\d+) `))
	}
}

// count returns the number of records that one fetch gets.
func (x *reportTest) count(topic string) int {
	partition := kmsg.NewFetchRequestTopicPartition()
	partition.PartitionMaxBytes = 1 << 20
	req := kmsg.NewPtrFetchRequest()
	req.Topics = []kmsg.FetchRequestTopic{{Topic: topic, Partitions: []kmsg.FetchRequestTopicPartition{partition}}}
	resp, err := req.RequestWith(x.ctx, x.client.Broker(int(x.nodes[0].id)))
	if !x.check(err) {
		return -1
	}
	got, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{}, &resp.Topics[0].Partitions[0], kgo.DefaultDecompressor(), nil)
	return len(got.Records)
}

func (x *reportTest) checkGroups() {
	groups, err := x.admin.ListGroups(x.ctx)
	x.check(err)
	x.want("groups", len(groups), x.says(`the offsets of (\d+) groups`))
	x.want("Streams applications", x.says(`newer than the backup: (".*")`), `"`+apptest.StreamsGroup+`"`)
	x.want("groups that had read further", x.says(`the first new record: (.*)\.`), `"ahead"`)
	offsets, err := x.admin.FetchOffsets(x.ctx, "ahead")
	x.check(err)
	x.want("the group is before the first new record", offsets["cache"][0].At <= x.write("cache", 0), true)
}

func TestRestoreReportIsTrueAMinuteLater(t *testing.T) {
	seed, settings := seedtest.One(t), map[string]string{"log.retention.ms": "600000"}
	x := &reportTest{t: t}
	result := simulate(t, onOneBroker(func(r *run) {
		x.run = r
		x.connect()
		defer func() { x.client.Close() }()
		at := x.loseBroker()
		delete(settings, "log.retention.ms") // so the topic "lasting" is beyond only its old retention
		stored := r.store.Keys()
		x.restoreAt(at)
		x.checkTopics()
		x.checkGroups()
		folder := x.says(`These folders stay in the bucket unused.*: "(.*)"`)
		unused := slices.DeleteFunc(stored, func(key string) bool { return !strings.HasPrefix(key, folder) })
		x.want("unused objects", len(unused) > 0, true)
		for _, key := range unused {
			x.want(key+" stays", slices.Contains(r.store.Keys(), key), true)
		}
		r.startApplication() // with its settings, user, ACLs, schemas and whole transactions

		present, err := time.Parse(time.RFC3339, x.says(`Until they expire, --at (\S+) restores them`))
		r.check(err)
		r.app.Kill()
		r.kill(r.nodes[0])
		x.restoreAt(present)
		x.want("the topic that was undone has its records", x.count("later") > 0, true)
	}), Options{Seed: seed, Settings: settings})
	if result.Violation != nil || t.Failed() {
		report(t, seed, result)
		t.Log(x.report)
	}
}
