package adopt

import (
	"maps"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/broker/internal/core/controller"
	"gregor/internal/meta"
	"gregor/internal/meta/kraft"
	"gregor/log/batch"
	"gregor/log/logdir"
)

// thereAndBack imports Kafka's metadata, and returns the plan and what an export then wants.
func thereAndBack(t *testing.T, image *kraft.Image) (*Plan, *kraft.Wanted) {
	t.Helper()
	in := &inspection{image: image, plan: &Plan{KRaft: image != nil}}
	if image != nil {
		in.plan.MetadataVersion = image.Features["metadata.version"]
	}
	tree, err := meta.OpenLocal(filepath.Join(t.TempDir(), meta.FileName))
	if err != nil {
		t.Fatal(err)
	}
	defer tree.Close()
	if err := in.planGroups(); err != nil {
		t.Fatal(err)
	}
	if err := controller.Adopt(t.Context(), tree, 1, in.plan.Adoption()); err != nil {
		t.Fatal(err)
	}
	w := new(kraft.Wanted)
	if err := (&Leave{Tree: tree}).wantGroups(t.Context(), w); err != nil {
		t.Fatal(err)
	}
	return in.plan, w
}

func TestGroupSettingsThereAndBack(t *testing.T) {
	image := kraft.NewImage()
	image.Configs[kraft.Resource{Type: kraft.TopicResource, Name: "t"}] = map[string]string{"retention.ms": "1"}
	image.Configs[kraft.Resource{Type: kraft.GroupResource, Name: "a/b c"}] = map[string]string{
		"share.auto.offset.reset": "earliest", "vendor.key": "1",
	}
	plan, w := thereAndBack(t, image)
	want := map[string]map[string]string{"a/b c": {"share.auto.offset.reset": "earliest"}}
	if !reflect.DeepEqual(w.GroupConfigs, want) || len(plan.Lost) != 1 || !strings.Contains(plan.Lost[0], "vendor.key") {
		t.Errorf("settings %v, lost %q", w.GroupConfigs, plan.Lost)
	}
	if !w.RemoveGroupKey("share.isolation.level") || w.RemoveGroupKey("vendor.key") {
		t.Error("an export must remove just the settings that were imported")
	}
	if _, w := thereAndBack(t, nil); w.RemoveGroupKey != nil {
		t.Error("an export removes settings although none were imported")
	}
}

func TestFeatureLevelsThereAndBack(t *testing.T) {
	for name, c := range map[string]struct {
		release      string
		change, want map[string]int16
	}{
		"defaults":             {"4.4", nil, nil},
		"too old to have them": {"3.9", nil, nil},
		"no dead letters":      {"4.4", map[string]int16{"share.version": 1}, map[string]int16{"share.version": 1}},
		"turned off":           {"4.2", map[string]int16{"group.version": 0}, map[string]int16{"group.version": 0}},
	} {
		image := kraft.NewImage()
		image.Features, _ = kraft.Release(c.release)
		maps.Copy(image.Features, c.change)
		if plan, w := thereAndBack(t, image); !maps.Equal(w.Levels, c.want) || len(plan.Notes) != len(c.want) {
			t.Errorf("%s: levels %v, notes %q", name, w.Levels, plan.Notes)
		}
	}
}

func (f *fixture) putRecords(partition string, records ...group.Record) {
	f.t.Helper()
	var b batch.Builder
	b.Reset(batch.Options{})
	for _, r := range records {
		b.Append(1000, r.Key, r.Value)
	}
	out, err := b.Finish(nil)
	if err != nil {
		f.t.Fatal(err)
	}
	f.put("/a/"+partition+"/00000000000000000000.log", string(out))
}

func withNewerGroups(t *testing.T) *fixture {
	const unknownType = 99
	f, value := newFixture(t), grouprecord.ConsumerGroup{Epoch: 1}
	f.putRecords("__consumer_offsets-0",
		grouprecord.Key{Type: grouprecord.ConsumerGroupType, Group: "consumer"}.Record(value),
		grouprecord.Key{Type: grouprecord.ConsumerGroupType, Group: "deleted"}.Record(value),
		grouprecord.Key{Type: grouprecord.ConsumerGroupType, Group: "deleted"}.Tombstone(),
		grouprecord.Key{Type: grouprecord.ShareGroupType, Group: "share"}.Record(value),
		grouprecord.Key{Type: grouprecord.StreamsGroupType, Group: "streams"}.Record(value),
		grouprecord.Key{Type: unknownType, Group: "unknown"}.Record(value))
	return f
}

func TestKindsOfGroupsAreCounted(t *testing.T) {
	p := withNewerGroups(t).inspect(Options{Full: true})
	want := Groups{Groups: 3, Consumer: 1, Share: 1, Newer: 1}
	if lost := strings.Join(p.Lost, "\n"); p.Groups != want || !strings.Contains(lost, "unknown kind (1 records)") {
		t.Errorf("%+v, lost %q", p.Groups, lost)
	}
}

func TestExportWarnsOfNewerGroups(t *testing.T) {
	for release, want := range map[string]int{"4.4": 0, "4.2": 0, "4.0": 2, "3.9": 3, "with ZooKeeper": 4} {
		levels, _ := kraft.Release(release)
		for f, want := range map[*fixture]int{withNewerGroups(t): want, newFixture(t): 0} {
			survey, err := logdir.Look(f.mem, "/a")
			if err != nil {
				t.Fatal(err)
			}
			var left Left
			(&Leave{FS: f.mem}).noteNewerGroups(t.Context(), []*logdir.Survey{survey}, levels, &left)
			if len(left.Changed) != want {
				t.Errorf("Kafka %s: %q, want %d warnings", release, left.Changed, want)
			}
		}
	}
}

func TestShareStateWithoutMetadata(t *testing.T) {
	f := newFixture(t)
	key := sharestate.Key{Group: "g", TopicID: f.inspect(Options{}).Topics[0].ID, Partition: 1}
	m := sharestate.New(key, new(sharestate.Config))
	var records []group.Record
	for _, op := range []sharestate.Op{sharestate.OpInitialize, sharestate.OpRead} {
		w := m.Handle(sharestate.Instant{}, nil, sharestate.Request{Op: op, State: sharestate.State{LeaderEpoch: 9}}).Write
		records = append(records, group.Record{Key: w.Record.Key, Value: w.Record.Value})
	}
	f.putRecords("__share_group_state-0", records...)
	p := f.inspect(Options{Configs: Configs{Rest: map[string]string{"retention.ms": "1000", "cleanup.policy": "compact"}}})
	if c := p.Topics[0].Config; c["retention.ms"] != "-1" || c["cleanup.policy"] != "delete" {
		t.Errorf("%s has %v", p.Topics[0].Name, c)
	}
	if got := p.Topics[1].Partitions; got[0].LeaderEpoch != 5 || got[1].LeaderEpoch != 9 {
		t.Errorf("leader epochs %d and %d, want 5 and 9", got[0].LeaderEpoch, got[1].LeaderEpoch)
	}
}
