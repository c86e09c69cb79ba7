package protocol

import (
	"encoding/json"
	"flag"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

var update = flag.Bool("update", false, "rewrite testdata/messages.txt; only additions are compatible")

func TestTags(t *testing.T) {
	for want, tags := range map[uint32][]uint32{
		0x6770: {PurgeTag},
		0x6772: {ClockTag, PrepareTag, ExplainACLTag, LogEndTag, LeaderTag, OriginTag, AbortConditionTag, BacklogTag},
		0x6773: {StorageTag, DenialsTag, ReadOffsetTag},
		0x6774: {ReplacedTag, SeedTag, ExpiredBelowTag},
		0x6775: {ReachTag},
		0x6776: {PaceTag},
		0x6777: {PausedTag},
	} {
		if slices.Min(tags) != want || slices.Max(tags) != want {
			t.Errorf("got %#x, but releases use %#x", tags, want)
		}
	}
}

func TestNamesAndBytes(t *testing.T) {
	const path = "testdata/messages.txt"
	got := strings.Join([]string{
		exchange(t, ExplainTopic), exchange(t, DescribeTiering), exchange(t, ExplainGroup), exchange(t, ExplainTxn),
		exchange(t, Search), exchange(t, SearchFiltered), exchange(t, SearchEncodings),
		exchange(t, Scrub), exchange(t, JudgeAccess),
		exchange(t, ConfirmHanging), exchange(t, CompareCredentials), exchange(t, OfflineCoordinators),
		exchange(t, DescribeBackup), exchange(t, VerifyBackup), exchange(t, RestoreTopic), exchange(t, ContinuesCluster),
		exchange(t, PrepareDeletion), exchange(t, PreviewRetention),
		exchange(t, DescribeMoves), exchange(t, OrderMoves),
		exchange(t, ListQueues), exchange(t, GroupBacklog), exchange(t, AcceptLoss),
		exchange(t, ListRepairs), exchange(t, DecideRepair), exchange(t, ReadSetAside), exchange(t, CheckReplicated),
		exchange(t, DebugMetrics), exchange(t, DebugWarnings), exchange(t, DebugProfile), string(DescribeBroker) + "\n",
		"ExplainACLTag < " + sample[ACLVerdict](t), "DenialsTag < " + sample[[]Denial](t),
	}, "")
	if *update {
		if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if want, err := os.ReadFile(path); err != nil || got != string(want) {
		t.Errorf("the messages differ from %s (%v); run with -update, and check that nothing but new fields and "+
			"questions appear in git diff --word-diff-regex=[^,]+", path, err)
	}
}

func exchange[In, Out any](t *testing.T, q Question[In, Out]) string {
	return string(q) + " > " + sample[In](t) + string(q) + " < " + sample[Out](t)
}

// sample returns a line with the JSON of a T in which every field is set.
func sample[T any](t *testing.T) string {
	var value T
	fill(reflect.ValueOf(&value).Elem())
	data, err := json.Marshal(value)
	if err != nil {
		t.Fatal(err)
	}
	return string(data) + "\n"
}

func fill(v reflect.Value) {
	if v.Type() == reflect.TypeFor[time.Time]() {
		v.Set(reflect.ValueOf(time.Unix(1, 0).UTC()))
		return
	}
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			fill(v.Field(i))
		}
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem())
	case reflect.Map:
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		fill(key)
		fill(value)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, value)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0))
	case reflect.String:
		v.SetString("s")
	case reflect.Bool:
		v.SetBool(true)
	default:
		v.Set(reflect.ValueOf(1.5).Convert(v.Type()))
	}
}
