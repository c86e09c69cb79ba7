package deadletter

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/records/sharefetch/sharepartition"
	"gregor/broker/internal/records/unfinished"
	"gregor/internal/limits/backoff"
	"gregor/internal/problem"
)

// The wait after a failure doubles from minBackoff to maxBackoff.
const (
	minBackoff = 10 * time.Millisecond
	maxBackoff = time.Second
)

// Queue writes the dead letters of one share partition. It is safe for concurrent use.
type Queue struct {
	writer *Writer
	key    sharestate.Key
	done   func([]sharepartition.DeadLetter)

	mu     sync.Mutex
	added  []sharepartition.DeadLetter // not yet taken by run
	cancel context.CancelFunc          // ends run; nil while that is not running
	job    *jobs.Job                   // nil before the first dead letter
	closed bool
}

func writeSpec() jobs.Spec {
	return jobs.Spec{
		Kind:    problem.DeadLettersWaiting,
		Symptom: "dead letters cannot be written, which holds up their queue",
		Fix:     "check the group's dead-letter topic with gregor explain topic",
		Quiet:   time.Second,
	}
}

// NewQueue returns the queue of a share partition that this broker leads. It calls done, on its own goroutine and with
// no lock held, with ascending ranges whose dead letters are durable.
func (w *Writer) NewQueue(key sharestate.Key, done func([]sharepartition.DeadLetter)) *Queue {
	return &Queue{writer: w, key: key, done: done}
}

// Add queues dead letters, which must not overlap any that are waiting. It does not block.
func (q *Queue) Add(letters []sharepartition.DeadLetter) {
	if len(letters) == 0 {
		return
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed {
		return
	}
	q.added = append(q.added, letters...)
	counters := q.writer.noteWaiting(q.key.Group, count(letters))
	if q.job == nil {
		q.job = q.writer.config.Jobs.Job(writeSpec(), q.subject()...)
	}
	if q.cancel == nil {
		ctx, cancel := context.WithCancel(q.writer.ctx)
		q.cancel = cancel
		q.writer.start(func() { q.run(ctx, counters) })
	}
}

// Close abandons the waiting dead letters, which whoever loads the share partition next finds again. It does not
// block, so done may be called once more.
func (q *Queue) Close() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.closed = true
	if q.cancel != nil {
		q.cancel()
	}
}

// run writes until the queue is empty. What is added during one write goes into the next together.
func (q *Queue) run(ctx context.Context, c *counters) {
	var waiting []sharepartition.DeadLetter
	var retry backoff.Backoff
	for {
		if waiting = q.take(ctx, waiting, c); len(waiting) == 0 {
			return
		}
		var n int64
		err := q.job.Do(ctx, func(ctx context.Context) (err error) {
			n, err = q.writeSome(ctx, waiting, c)
			return err
		})
		if err == nil {
			var finished []sharepartition.DeadLetter
			finished, waiting = cut(waiting, n)
			c.waiting.Add(-n)
			q.done(finished)
			retry.Reset()
			continue
		}
		if ctx.Err() != nil {
			continue
		}
		c.failures.Add(1)
		_ = backoff.Sleep(ctx, retry.Next(minBackoff, maxBackoff))
	}
}

// take returns waiting with what was added, in ascending order. If it returns nothing, run must end.
func (q *Queue) take(
	ctx context.Context, waiting []sharepartition.DeadLetter, c *counters,
) []sharepartition.DeadLetter {
	q.mu.Lock()
	defer q.mu.Unlock()
	waiting, q.added = append(waiting, q.added...), nil
	if len(waiting) == 0 || ctx.Err() != nil {
		c.waiting.Add(-count(waiting))
		q.cancel()
		q.cancel = nil
		q.job.Forget()
		return nil
	}
	slices.SortFunc(waiting, func(a, b sharepartition.DeadLetter) int { return cmp.Compare(a.First, b.First) })
	return waiting
}

// writeSome writes one batch, and returns for how many offsets from the start of letters it stands.
func (q *Queue) writeSome(ctx context.Context, letters []sharepartition.DeadLetter, c *counters) (int64, error) {
	w := q.writer
	settings, copier := w.config.Settings.ShareAndCopier(q.key.Group)
	source := w.config.Catalog.ByID(q.key.TopicID)
	if source == nil || source.Partition(q.key.Partition) == nil {
		return 0, kafkaerr.New(kerr.UnknownTopicID, "the topic that the records are from is gone")
	}
	if settings.DeadLetterTopic == "" || !w.config.Settings.DeadLetters() {
		w.config.Losses.Add(q.key.Group, source.Partition(q.key.Partition), unfinished.GivenUp, letters[0].First, count(letters))
		return count(letters), nil
	}
	target, err := w.findTarget(ctx, settings, q.key.Partition)
	if err != nil {
		return 0, err
	}
	select {
	case w.active <- struct{}{}:
		defer func() { <-w.active }()
	case <-ctx.Done():
		return 0, ctx.Err()
	}
	plan := batchPlan{
		group:      q.key.Group,
		source:     source.Partition(q.key.Partition),
		letters:    letters,
		copy:       settings.CopyDeadLetters,
		mustCopy:   slices.Contains(source.Config().RetentionGroups, q.key.Group),
		delayed:    target.Topic.Config().Delivery.To != "",
		timestamp:  w.config.Now().UnixMilli(),
		maxBytes:   int(target.Topic.Config().MaxMessageBytes),
		maxRecords: count(letters),
	}
	if plan.copy {
		plan.whyUncopied = w.whyNotCopy(copier, source.Name)
	}
	if plan.mustCopy && plan.whyUncopied != "" {
		return 0, kafkaerr.New(kerr.TopicAuthorizationFailed, "%s", plan.whyUncopied)
	}
	b, err := w.produceFitting(ctx, target, plan)
	if err != nil {
		return 0, err
	}
	if c.written.Add(b.records) == b.records {
		q.logger().Info("share group has written its first dead letter",
			"offset", letters[0].First, "cause", cause(letters[0]), "to", target.Topic.Name)
	}
	if c.uncopied.Add(b.uncopied); b.uncopied > 0 && c.uncopiedLog.Allow() {
		q.logger().Warn("a dead letter was written without the key and value of its record",
			"offset", b.firstUncopied, "reason", b.whyUncopied, "to", target.Topic.Name)
	}
	return b.records, nil
}

func (q *Queue) logger() *slog.Logger { return q.writer.config.Logger.With(q.subject()...) }

func (q *Queue) subject() []any {
	subject := []any{"group", q.key.Group}
	if t := q.writer.config.Catalog.ByID(q.key.TopicID); t != nil {
		subject = append(subject, "topic", t.Name)
	}
	return append(subject, "partition", q.key.Partition)
}

// count returns the number of offsets in letters.
func count(letters []sharepartition.DeadLetter) (n int64) {
	for _, l := range letters {
		n += l.Last - l.First + 1
	}
	return n
}

// cut divides letters after n offsets.
func cut(letters []sharepartition.DeadLetter, n int64) (before, after []sharepartition.DeadLetter) {
	for n > 0 {
		l := letters[0]
		if l.Last-l.First+1 > n {
			l.Last = l.First + n - 1
			letters[0].First += n
		} else {
			letters = letters[1:]
		}
		before = append(before, l)
		n -= l.Last - l.First + 1
	}
	return before, letters
}
