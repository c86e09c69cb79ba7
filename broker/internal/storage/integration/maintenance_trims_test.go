package integration_test

import (
	"bytes"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/virtualtime"
	"gregor/log/batch"
	"gregor/log/vfs/faultfs"
)

// A record arrives between reading the end and trimming to it, as under a steady load.
func TestTrimsEverySecondRollOnceAMinuteAndCopyNothing(t *testing.T) {
	if !virtualtime.Available {
		t.Skip("it would take ten minutes on the real clock")
	}
	brokertest.Run(t, func(t testing.TB) {
		const minutes = 5
		dir := t.TempDir()
		b, faults := brokertest.StartFaulty(t, dir)
		c := b.Dial()
		c.CreateTopic("t", 1)
		var rolls, copies atomic.Int32
		faults.Observe(func(op faultfs.Op) {
			switch {
			case op.Kind != faultfs.Create || filepath.Base(filepath.Dir(op.Name)) != "t-0":
			case strings.HasSuffix(op.Name, ".log"):
				rolls.Add(1)
			case strings.HasSuffix(op.Name, ".log.cleaned"):
				copies.Add(1)
			}
		})
		produce := func(value string) int64 {
			return c.Produce("t", 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("", value, kafkatest.NowMillis()))).BaseOffset
		}
		trim := func(before int64) {
			kafkatest.Do[*kmsg.DeleteRecordsResponse](c, 2, kafkatest.DeleteRecordsRequest("t", 0, before))
		}
		for range minutes * 60 {
			c.Conn.SetDeadline(time.Now().Add(kafkatest.Timeout))
			trim(produce("secret"))
			time.Sleep(time.Second)
		}
		synctest.Wait()
		if rolls.Load() < minutes-1 || rolls.Load() > minutes || copies.Load() > 0 {
			t.Errorf("%d rolls and %d copies in %d minutes", rolls.Load(), copies.Load(), minutes)
		}
		trim(produce("kept"))
		time.Sleep(erasedAfterDeletion)
		for path, content := range readFiles(t, dir) {
			if bytes.Contains(content, []byte("secret")) {
				t.Errorf("%s still has trimmed records", path)
			}
		}
		start := b.Partition("t", 0).Log.StartOffset()
		if got := kafkatest.Values(t, b.Dial().Fetch("t", 0, start, 0).RecordBatches, start); len(got) != 1 || copies.Load() != 1 {
			t.Errorf("the topic has %q after %d copies", got, copies.Load())
		}
	})
}
