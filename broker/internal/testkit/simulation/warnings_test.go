//go:build simulation

package simulation

import (
	"context"
	"errors"
	"strconv"
	"testing"
	"time"

	"gregor/broker/internal/integrity/setaside"
	"gregor/internal/problem"
	"gregor/log"
	"gregor/log/skipped"
	"gregor/log/vfs/crashfs"
)

// newJudgedRun returns a run without nodes that has had some incidents. Its topic "a" has one partition.
func newJudgedRun(t *testing.T, settings map[string]string, had ...incident) *run {
	w := newWorld(Options{})
	t.Cleanup(func() { w.fail(nil) })
	r := &run{world: w, draw: &draw{}}
	topic := &drawnTopic{topicDraw: topicDraw{name: "a", partitions: 1, replicas: 2}, allowed: newAllowances(r.watermarks, settings)}
	topic.all = []*history{{partition: &partition{topic: "a"}, allowed: topic.allowed}}
	r.live = []*drawnTopic{topic}
	for _, i := range had {
		r.incidents.add(&i)
	}
	return r
}

func (r *run) accepts(line string) bool {
	r.checkWarning(line)
	return r.ctx.Err() == nil
}

func TestAWarningNeedsItsCauseOnItsNode(t *testing.T) {
	const (
		torn      = `level=WARN msg="cutting a torn tail off the log; that is normal" on=node1`
		moved     = `msg="log may be newer than the metadata and is set aside" on=node1 reason="` + setaside.Moved + `"`
		truncates = `msg="truncating committed records that the leader lacks" on=node1 partition=`
		snapshot  = `msg="producer snapshot is not usable, the batches are read instead" on=node1`
		waiting   = `msg="waiting records were deleted, and are not delivered" on=node1 topic=a partition=0`
		down      = `msg="broker is down" on=node1 broker=`
		scrubbed  = `msg="objects in the remote store cannot be checked" on=node1 error=`
	)
	lacks := `msg="replica is damaged and leaves the ISR" on=node1 partition=b-0 error=` +
		strconv.Quote(log.ErrStartDisputed.Error())
	crash := incident{causes: byOutage | byCrash, node: "node1", replicas: []string{"b-0"}}
	healed := crash
	healed.healed = time.Now().Add(-time.Second)
	full := incident{causes: byFullDisk, node: "node1", injected: true}
	fullCrash := crash
	fullCrash.localStarts = map[string]int64{}
	other := incident{causes: byOutage, node: "node2", replicas: []string{"b-0"}}
	holder := incident{causes: byOutage, node: "node2", replicas: []string{"__remote_log_metadata-0"}}
	damage := incident{causes: byDamage, node: "node1", healed: time.Now().Add(-time.Minute)}
	restart := healed
	restart.ended = healed.healed
	for _, c := range []struct {
		name, line string
		had        []incident
		want       bool
	}{
		{"its own crash", torn, []incident{crash}, true},
		{"the crash of another", torn, []incident{{causes: byCrash, node: "node2"}}, false},
		{"a crash that has healed", torn, []incident{healed}, false},
		{"a snapshot after its own disk error", snapshot, []incident{{causes: byDiskError, node: "node1"}}, true},
		{"a snapshot after the disk error of another", snapshot, []incident{{causes: byDiskError, node: "node2"}}, false},
		{"a snapshot after a clean stop", snapshot, []incident{{causes: byOutage, node: "node1"}}, false},
		{"the first start after damage", `msg="a file is wrong" on=node1`, []incident{damage, crash}, true},
		{"a later start", `msg="a file is wrong" on=node1`, []incident{damage, restart, crash}, false},
		{"a kind with a number", `msg="broker 12 has a slow disk" on=node1`, []incident{{causes: byStall}}, true},
		{"a word of a kind", `msg="the backup is on fire" on=node1`, []incident{{causes: byStore | byLoss}}, false},
		{"a part of a clause", `msg="broker is down for good" on=node1`, []incident{{causes: byOutage}}, false},
		{"a whole clause", `msg="broker is down, for good" on=node1`, []incident{{causes: byOutage}}, true},
		{"the outage of the node that it names", down + "2", []incident{other}, true},
		{"the outage of the node that warns", down + "2", []incident{crash}, true},
		{"the outage of a third node", down + "3", []incident{other}, false},
		{"the same with an error", down + `3 error="connection refused"`, []incident{other}, false},
		{"the disk of another node", `msg="broker 1 cannot store records" on=node1`, []incident{other}, false},
		{"a trim of its topic", waiting, []incident{{causes: byTrim, topic: "a"}}, true},
		{"a trim of another topic", waiting, []incident{{causes: byTrim, topic: "b"}}, false},
		{"a trim in an earlier round", waiting, []incident{{causes: byTrim, topic: "a", healed: healed.healed}}, false},
		{"a loss in its topic", truncates + "a-0", []incident{{causes: byLoss, topic: "a"}}, true},
		{"a loss in another topic", truncates + "__consumer_offsets-0", []incident{{causes: byLoss, topic: "a"}}, false},
		{"a moved replica after a crash", moved, []incident{crash}, true},
		{"a moved replica after an outage", moved, []incident{{causes: byOutage}}, false},
		{"a log start after a crash on a full disk", lacks, []incident{fullCrash}, true},
		{"a log start on a disk that has filled after a crash", lacks, []incident{crash, full}, false},
		{"a log start after a crash", lacks, []incident{crash}, false},
		{"a log start on a full disk", lacks, []incident{full}, false},
		{"a scrub without its metadata", scrubbed + `__remote_log_metadata`, []incident{holder}, true},
		{"a scrub beside another outage", scrubbed + `__remote_log_metadata`, []incident{other}, false},
		{"a scrub without its store", scrubbed + `refused`, []incident{crash}, false},
	} {
		if got := newJudgedRun(t, nil, c.had...).accepts(c.line); got != c.want {
			t.Errorf("%s: the warning is explained: %t, want %t", c.name, got, c.want)
		}
	}
}

func TestAFullDiskExplainsOnlyTheWarningsOfItsNode(t *testing.T) {
	for node, want := range map[string]bool{"node1": true, "node2": false} {
		r := newJudgedRun(t, nil)
		r.space.note([]string{"node1"}, 1, 1)
		if got := r.accepts(`msg="almost no space left on the disk" on=` + node); got != want {
			t.Errorf("the warning of %s is explained: %t, want %t", node, got, want)
		}
	}
}

func TestAFullDiskExplainsOnlyTheDeletionsInItsPartitions(t *testing.T) {
	for dir, want := range map[string]bool{"/logs/a-0": true, "/logs/a-1": false} {
		r := newJudgedRun(t, nil)
		r.watermarks.note(deletePercent, "90")
		d := &disk{stored: crashfs.New(), node: "node1", logDirs: []string{"/logs"}, space: r.space}
		r.check(d.stored.MkdirAll(dir))
		d.noteFilled()
		if got := r.historyOf("a-0").mayExpire(&entry{sent: time.Now()}); got != want {
			t.Errorf("with %s on the full disk, a-0 may lose a record: %t, want %t", dir, got, want)
		}
	}
}

func TestRecordsInTheCommitLogOutlastALogOnlyUntilAStart(t *testing.T) {
	const (
		whole = `msg="replica is set aside and copied from its leader again" on=node1 partition=b-0`
		saved = `msg="the commit log has the newest records of a partition that is not in the directory" on=node1 partition=b-0`
	)
	r := newJudgedRun(t, nil, incident{causes: byLoss})
	if !r.accepts(whole) || !r.accepts(saved) {
		t.Fatal("the records are not explained")
	}
	r.startedAt.Store("node1", time.Now().Add(time.Second))
	if r.accepts(saved) {
		t.Error("the records are still explained after a start")
	}
}

func TestAConsumerIsOvertakenOnlyAtADeletedRecord(t *testing.T) {
	const line = `msg="client keeps being refused" reason=offset_out_of_range topic=a client=a1.5`
	for _, c := range []struct {
		retention         string
		trimmed, position int64
		slow, want        bool
	}{
		{retention: "1000", want: true},
		{retention: "1000", position: 2},
		{retention: "10000"},
		{retention: "-1", slow: true},
		{retention: "-1", slow: true, trimmed: 1, want: true},
		{retention: "-1", slow: true, trimmed: 1, position: 1},
	} {
		r := newJudgedRun(t, map[string]string{retentionMs: c.retention})
		h, sent := r.live[0].all[0], time.Now().Add(-time.Minute)
		h.entries, h.trimRequested = []*entry{{sent: sent}, {offset: 1, sent: sent}}, c.trimmed
		reader := &consumer{topic: r.live[0], slow: c.slow, positions: map[int32]int64{0: c.position}}
		r.consumersByID.Store("a1.5", reader)
		if got := r.accepts(line); got != c.want {
			t.Errorf("%+v: the refusal is explained: %t", c, got)
		}
	}
}

func TestALateResetIsExplainedOnlyWhereAndWhenItHappens(t *testing.T) {
	const line = `msg="a job fails" on=node1 error="read tcp: connection reset by peer"`
	for _, c := range []struct {
		node string
		ago  time.Duration
		want bool
	}{{"node1", 0, true}, {"node1", time.Minute, false}, {"node3", 0, false}} {
		r := newJudgedRun(t, nil, incident{causes: byCrash, node: "node2", healed: time.Now().Add(-time.Hour)})
		r.resetAt.Store(c.node, time.Now().Add(-c.ago))
		if got := r.accepts(line); got != c.want {
			t.Errorf("%+v: the warning is explained: %t", c, got)
		}
	}
}

func TestAMoveMissesOnlyAReplicaThatHasLeft(t *testing.T) {
	const line = `msg="partition is not moved" on=node1 topic=a partition=0 error="no such partition: a-0"`
	for dir, want := range map[string]bool{"/logs/a-0": false, "/logs/a-1": true} {
		r := newJudgedRun(t, nil)
		n := &node{logDirs: []string{"/logs"}, disk: &disk{stored: crashfs.New()}}
		r.check(n.disk.stored.MkdirAll(dir))
		r.machines.Store("node1", n)
		if got := r.accepts(line); got != want {
			t.Errorf("with %s, the warning is explained: %t, want %t", dir, got, want)
		}
	}
}

func TestAnUncleanElectionNeedsACause(t *testing.T) {
	const line = `msg="unclean leader election; records are lost" on=node3 topic=a partition=0 leader=2 isr=[2] "isr before"=`
	unclean := map[string]string{uncleanElection: "true"}
	down := incident{causes: byCrash, node: "node1"}
	for _, c := range []struct {
		name, before string
		settings     map[string]string
		had          []incident
		want         error
	}{
		{"the ISR is down", `[1]`, unclean, []incident{down}, nil},
		{"it is not permitted", `[1]`, nil, []incident{down}, ErrNeedlessElection},
		{"the ISR runs", `[1]`, unclean, nil, ErrNeedlessElection},
		{"the leader was in the ISR", `"[1 2]"`, unclean, []incident{down}, ErrNeedlessElection},
		{"or in the ELR", `[1] "elr before"=[2]`, unclean, []incident{down}, ErrNeedlessElection},
		{"and its disk has stalled", `"[1 2]"`, unclean, []incident{down, {causes: byStall, node: "node2"}}, nil},
		{"and another disk has stalled", `"[1 2]"`, unclean, []incident{{causes: byStall, node: "node1"}}, ErrNeedlessElection},
		{"and was damaged", `"[1 2]"`, unclean, []incident{down, {causes: byDamage, node: "node2"}}, nil},
	} {
		err := newJudgedRun(t, c.settings, c.had...).checkElection(parseWarning(line+c.before), true)
		if !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", c.name, err, c.want)
		}
	}
}

func TestAWarningOfALossNeedsAnElectionByTheEndOfItsRound(t *testing.T) {
	const (
		truncates = `msg="truncating committed records that the leader lacks" on=node1 partition=a-0`
		elects    = `msg="unclean leader election may have been stored" on=node2 partition=0 topic=`
	)
	for elected, want := range map[string]error{"a": nil, "b": ErrUnexplainedWarning, "": ErrUnexplainedWarning} {
		r := newJudgedRun(t, nil, incident{causes: byPermission, topic: "a"}, incident{causes: byPermission, topic: "b"})
		if !r.accepts(truncates) || (elected != "" && !r.accepts(elects+elected)) {
			t.Fatalf("the round fails before its end: %v", context.Cause(r.ctx))
		}
		r.judgeEarlyWarnings()
		if err := context.Cause(r.ctx); !errors.Is(err, want) {
			t.Errorf("after an election in %q: got %v, want %v", elected, err, want)
		}
	}
}

func TestALostSegmentIsMentionedOnlyUntilTheLogStartPassesIt(t *testing.T) {
	const line = `msg="the store has records that this log lost with its directory or in an unclean election" ` +
		`on=node1 topic=a `
	loss := reading{risks: ofUncleanElection, end: 100}
	for _, c := range []struct {
		name, fields string
		audits       []reading
		want         bool
	}{
		{"after a loss", "partition=0 first_offset=50", []reading{loss, {start: 60, end: 200}}, true},
		{"without a loss", "partition=0 first_offset=50", []reading{{end: 100}}, false},
		{"in another partition", "partition=1 first_offset=50", []reading{loss}, false},
		{"written after the loss", "partition=0 first_offset=100", []reading{loss, {end: 200}}, false},
		{"below the log start", "partition=0 first_offset=50", []reading{loss, {start: 100, end: 200}}, false},
	} {
		r := newJudgedRun(t, nil)
		for _, audit := range c.audits {
			if _, err := r.live[0].all[0].accept(audit); err != nil {
				t.Fatal(err)
			}
		}
		if got := r.accepts(line + c.fields); got != c.want {
			t.Errorf("%s: the warning is explained: %t, want %t", c.name, got, c.want)
		}
	}
}

func TestAGapNeedsACauseInItsPartition(t *testing.T) {
	cut := func(node, replica string) incident {
		return incident{causes: byPowerCut, node: node, replicas: []string{replica}}
	}
	unsynced := map[string]string{flushMessages: "100"}
	for _, c := range []struct {
		name     string
		settings map[string]string
		had      []incident
		want     error
	}{
		{"both replicas lose power", unsynced, []incident{cut("node1", "a-0"), cut("node2", "a-0")}, nil},
		{"they have synced", nil, []incident{cut("node1", "a-0"), cut("node2", "a-0")}, ErrNeedlessGap},
		{"one keeps running", unsynced, []incident{cut("node1", "a-0")}, ErrNeedlessGap},
		{"other nodes lose power", unsynced, []incident{cut("node1", "b-0"), cut("node2", "b-0")}, ErrNeedlessGap},
	} {
		r := newJudgedRun(t, c.settings, c.had...)
		h := r.live[0].all[0]
		h.entries = []*entry{{number: 0}, {number: 1, offset: skipped.MinOffsets}}
		r.settleLosses(r.live[0], h)
		if err := h.checkGaps(); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", c.name, err, c.want)
		}
		report := problem.Problem{Kind: problem.RecordsLost, Subject: problem.Topic("a")}
		if got := r.explains(report); got != (c.want == nil) {
			t.Errorf("%s: the report is explained: %t", c.name, got)
		}
	}
}

func TestWorkIsOwedOnlyIfItFits(t *testing.T) {
	old, last := &entry{key: "k"}, &entry{key: "k", offset: 2}
	closed := storedSegment{bytes: 3100, ageMs: 50, records: []storedRecord{
		{old, 1000}, {&entry{key: "k", offset: 1}, 1000}, {last, 1000},
	}}
	segments := []storedSegment{closed, {bytes: 10}}
	p := policy{maxLagMs: never, retentionMs: 40, retentionBytes: never, dirtyRatio: 0.5}
	if p.replaced(segments, 1080) == nil || p.replaced(segments, 1079) != nil {
		t.Error("compaction is not owed exactly if the 1080 bytes that it keeps have room")
	}
	if p.expired(segments, true) != old || p.expired(segments[:1], true) != nil {
		t.Error("retention is not owed exactly for the closed segment")
	}
}
