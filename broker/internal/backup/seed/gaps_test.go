package seed

import (
	"slices"
	"testing"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/backup/extents"
	"gregor/internal/config"
	"gregor/internal/config/systemtopic"
	"gregor/internal/meta"
)

// A gap in a compacted topic may have had a tombstone. Unless a topic is known not to be compacted, only its first run
// of records is kept, whichever packs are missing.
func TestGapsBringNoDeletedKeyBack(t *testing.T) {
	policy := func(key, value string) []byte { return meta.EncodeConfig(map[string]string{key: value}) }
	deletes, unreadable := policy("cleanup.policy", "delete"), []byte("{")
	for _, c := range []struct {
		name, topic  string
		own, cluster []byte
		file         string
		compacted    bool
	}{
		{name: "no policy", topic: "t", file: "delete"},
		{name: "the file compacts", topic: "t", file: "compact", compacted: true},
		{name: "the cluster compacts", topic: "t", cluster: policy("log.cleanup.policy", "compact"), file: "delete", compacted: true},
		{name: "the cluster deletes", topic: "t", cluster: policy("log.cleanup.policy", "delete"), file: "compact"},
		{name: "the topic does both", topic: "t", own: policy("cleanup.policy", "compact,delete"), file: "delete", compacted: true},
		{name: "the topic deletes", topic: "t", own: deletes, cluster: policy("log.cleanup.policy", "compact"), file: "compact"},
		{name: "the topic's settings are unreadable", topic: "t", own: unreadable, file: "delete", compacted: true},
		{name: "the cluster's settings are unreadable", topic: "t", cluster: unreadable, file: "delete", compacted: true},
		{name: "an internal topic", topic: systemtopic.Offsets, file: "delete", compacted: true},
		{name: "an internal topic that deletes", topic: systemtopic.ShareState, own: deletes, file: "delete", compacted: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			settings, _, err := config.NewServer(config.Layer{Values: map[string]string{"log.cleanup.policy": c.file}})
			if err != nil {
				t.Fatal(err)
			}
			tree := backup.Tree{meta.TopicConfigPath(c.topic): c.own, meta.DefaultBrokerConfigPath: c.cluster}
			for lost := range 1 << packCount {
				got := keptWithout(t, lost, IsCompacted(tree, c.topic, settings))
				if want := usableWithout(lost, c.compacted); !slices.Equal(got, want) {
					t.Errorf("without the packs %05b, the offsets %v are kept, want %v", lost, got, want)
				}
			}
		})
	}
}

const packCount = 5

// keptWithout plans a log that has one offset in each pack, and returns the offsets that still have a record without
// the packs whose bits are set in lost.
func keptWithout(t *testing.T, lost int, compacted bool) (offsets []int64) {
	p := &Plan{End: packCount, Stored: &backup.Log{Bounds: backup.Bounds{Span: extents.Span{To: packCount}}}}
	missing := map[extents.Pack]bool{}
	for n := range int64(packCount) {
		e := extents.Extent{Span: extents.Span{From: n, To: n + 1}, Pack: extents.Pack{Number: n + 1}, Size: 1}
		p.Stored.Extents = append(p.Stored.Extents, e)
		missing[e.Pack] = lost>>n&1 == 1
	}
	if gaps := p.FindGaps(missing, compacted); gaps != nil {
		gaps.Apply()
	}
	if p.End != packCount || !p.Stored.Extents.Covers(extents.Span{From: p.Start, To: p.End}) {
		t.Errorf("without the packs %05b, offsets would be used again: %+v", lost, p.Stored)
	}
	for _, e := range p.Stored.Extents {
		if e.Size > 0 {
			offsets = append(offsets, e.From)
		}
	}
	return offsets
}

func usableWithout(lost int, compacted bool) (offsets []int64) {
	for n := range int64(packCount) {
		if lost>>n&1 == 0 {
			offsets = append(offsets, n)
		} else if compacted && len(offsets) > 0 {
			break
		}
	}
	return offsets
}
