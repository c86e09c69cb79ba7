package integration_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/health"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/tieredtest"
	"gregor/internal/config/systemtopic"
	"gregor/internal/problem"
	"gregor/log"
)

// commitsInSealedSegment stops a broker whose group has committed the offsets 1 to 3, and returns their segment.
func commitsInSealedSegment(t testing.TB) (dir, segment string, content []byte) {
	b, c := brokertest.StartGroups(t, t.TempDir(), "offsets.topic.num.partitions", "1", "log.cleaner.enable", "false")
	c.CreateTopic("t", 1)
	for offset := range int64(3) {
		kafkatest.WantCode(t, "commit", c.CommitOffset("g", "t", offset+1), nil)
	}
	tieredtest.Roll(b, systemtopic.Offsets)
	kafkatest.WantCode(t, "commit", c.CommitOffset("other", "t", 1), nil)
	b.Stop()
	segment = filepath.Join(b.DataDir(), systemtopic.Offsets+"-0", "00000000000000000000.log")
	content, err := os.ReadFile(segment)
	brokertest.Must(t, err)
	return b.DataDir(), segment, content
}

func startAndLoad(t testing.TB, dir string) *brokertest.Broker {
	b := brokertest.Start(t, dir, "log.cleaner.enable", "false")
	b.AwaitCoordinators()
	return b
}

func TestPartitionWithLossesIsNotLoaded(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		for remedy, want := range map[string]int64{"put back": 3, "accept": -1} {
			dir, segment, content := commitsInSealedSegment(t)
			brokertest.Must(t, os.Remove(segment))
			b := startAndLoad(t, dir)
			kafkatest.WantCode(t, "commit", b.Dial().CommitOffset("g", "t", 9), kerr.NotCoordinator)
			kafkatest.WantCode(t, "fetch", b.Dial().Fetch("t", 0, 0, 0).ErrorCode, nil)
			b.AwaitStuck(problem.CoordinatorFailed, systemtopic.Offsets+" partition 0")
			problems := brokertest.Part[*health.Checks](b).Problems()
			if !slices.ContainsFunc(problems, func(p problem.Problem) bool { return strings.Contains(p.String(), "holds the groups") }) {
				t.Errorf("the problems are %v", problems)
			}
			b.Stop()
			if remedy == "accept" {
				brokertest.Must(t, os.Remove(filepath.Join(filepath.Dir(segment), log.LossFile)))
			} else {
				brokertest.Must(t, os.WriteFile(segment, content, 0o644))
			}
			if got := startAndLoad(t, dir).Dial().FetchOffset("g", "t"); got.Offset != want || got.ErrorCode != 0 {
				t.Errorf("%s: got %+v, want the offset %d", remedy, got, want)
			}
		}
	})
}

func TestWrongBaseOffsetFailsTheLoad(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir, segment, content := commitsInSealedSegment(t)
		content[0] ^= 0x80 // a read passes over a batch with a negative offset
		brokertest.Must(t, os.WriteFile(segment, content, 0o644))
		kafkatest.WantCode(t, "commit", startAndLoad(t, dir).Dial().CommitOffset("g", "t", 9), kerr.NotCoordinator)
	})
}
