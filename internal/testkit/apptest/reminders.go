package apptest

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// reminder returns a delayed record, whose value is its delay in milliseconds.
func (s sale) reminder(delay time.Duration) *kgo.Record {
	r := s.record(Later, []byte(millis(delay)))
	r.Headers = []kgo.RecordHeader{{Key: "gregor-deliver-after", Value: []byte(millis(delay) + "ms")}}
	return r
}

func (c *check) remindersComeOnce(ctx context.Context) error {
	delivered, err := c.readPlain(ctx, Reminders)
	if err != nil {
		return err
	}
	due := map[sale]time.Time{}
	for _, r := range c.logs[Later] {
		delay, err := strconv.Atoi(string(r.Value))
		if err != nil {
			return wrongf("%s: %v", place(r), err)
		}
		due[saleOf(r)] = r.Timestamp.Add(time.Duration(delay) * time.Millisecond)
	}
	times := count(delivered)
	for _, r := range delivered {
		switch s := saleOf(r); {
		case r.Timestamp.Before(due[s]):
			return wrongf("%s has come %v early", place(r), due[s].Sub(r.Timestamp))
		case c.history.has(inDoubt(Reminders), s):
		case times[s] > 1:
			return wrongf("%s has come %d times", place(r), times[s])
		case due[s].IsZero():
			return wrongf("%s is not in %s", place(r), Later)
		}
	}
	for _, r := range c.logs[Later] {
		if s := saleOf(r); times[s] == 0 {
			return fmt.Errorf("%s has been due for %v", place(r), time.Since(due[s]))
		}
	}
	c.history.noteAll(written(Reminders), delivered)
	return nil
}
