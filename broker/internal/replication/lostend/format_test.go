package lostend

import (
	"encoding/json"
	"reflect"
	"testing"
	"time"
)

// These texts are stored, so every later release must read them.
func TestStoredForms(t *testing.T) {
	at := time.Unix(3600, 0).UTC()
	for text, value := range map[string]any{
		`{"topic":"t","start":90,"start_epoch":3,"ceiling":2000000}`: &limits{
			Topic: "t", Start: 90, StartEpoch: 3, Ceiling: 2_000_000,
		},
		`{"boot":"b","doubts":{"t":{"0":1,"1":2,"2":3}}}`: &doubtsNote{
			Boot: "b", Doubts: map[string]map[int32]doubt{"t": {0: unproven, 1: powerCut, 2: copied}},
		},
		`{"boot":"b","unsynced":{"*":true,"t":false}}`: &doubtsNote{
			Boot: "b", Unsynced: topicSet{otherTopics: true, "t": false},
		},
		`{"topic":"t","topic_id":"id","partition":1,"leader_epoch":2,"time":"1970-01-01T01:00:00Z",` +
			`"cause":"power_cut","offset":3,"next":4}`: &Report{
			Topic: "t", TopicID: "id", Partition: 1, LeaderEpoch: 2, Time: at, Cause: PowerCut, Offset: 3, Next: 4,
		},
	} {
		if got, err := json.Marshal(value); string(got) != text {
			t.Errorf("got %s, %v; want %s", got, err, text)
		}
		read := reflect.New(reflect.TypeOf(value).Elem()).Interface()
		if err := json.Unmarshal([]byte(text), read); err != nil || !reflect.DeepEqual(read, value) {
			t.Errorf("%s is read as %+v, %v", text, read, err)
		}
	}
}

func TestReportsWithoutACause(t *testing.T) {
	const common = `{"topic":"t","topic_id":"id","partition":1,"leader_epoch":2,"time":"1970-01-01T01:00:00Z","offset":3`
	for text, want := range map[string]Cause{
		common + `}`: UncleanElection, common + `,"moment":"1970-01-01T00:00:00Z"}`: BehindBackup,
	} {
		if got := decodeReport("path", []byte(text)); got.Cause != want || got.Partition != 1 || got.Offset != 3 {
			t.Errorf("%s is read as %+v, want the cause %s", text, got, want)
		}
	}
}

func TestNextOffset(t *testing.T) {
	const million = 1_000_000
	for name, c := range map[string]struct {
		reached, ceiling int64
		oldMetadata      bool
		want             int64
	}{
		"a small log":               {reached: 10, want: 10 + minReserve},
		"a replica that is behind":  {reached: 10, ceiling: 90 * million, want: 90 * million},
		"a large log":               {reached: 80 * million, ceiling: 90 * million, want: 90 * million},
		"a ceiling that is close":   {reached: 80 * million, ceiling: 80*million + 1, want: 80*million + minReserve},
		"a ceiling that was passed": {reached: 80 * million, ceiling: 5 * million, want: 160 * million},
		"old metadata":              {reached: 80 * million, ceiling: 90 * million, oldMetadata: true, want: 180 * million},
	} {
		if got := nextOffset(c.reached, c.ceiling, c.oldMetadata); got != c.want {
			t.Errorf("%s continues at %d, want %d", name, got, c.want)
		}
	}
}
