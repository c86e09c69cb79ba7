package queue

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/command/consume"
	changes "gregor/internal/admin"
	"gregor/internal/admin/queues"
	"gregor/internal/placement"
	"gregor/internal/protocol"
)

func progressTopic(deadLetterTopic string) string {
	return deadLetterTopic + protocol.ReplayTopicSuffix
}

// progress is how far the replays of a queue have come in one partition of the dead-letter topic. It is stored as JSON.
type progress struct {
	// Next is the offset of the first dead letter that has not been dealt with.
	Next int64 `json:"next"`
	// Began is where the next replay begins to read, to recognize second copies of dead letters that were replayed.
	Began int64 `json:"began"`
}

// progressKey has the ID of the dead-letter topic, so that a new topic of the same name starts at its beginning.
func (r *replay) progressKey(partition int32) string {
	return fmt.Sprintf("%x/%d/%s/%s", [16]byte(r.letters.ID), partition, r.topic, r.group)
}

func (r *replay) progressRecord(partition int32, p progress) *kgo.Record {
	value, _ := json.Marshal(p) // numbers cannot fail
	return &kgo.Record{Topic: progressTopic(r.letters.Topic), Key: []byte(r.progressKey(partition)), Value: value}
}

// ensureProgressTopic serves queues that were not set up by gregor queue create.
func (r *replay) ensureProgressTopic(ctx context.Context) error {
	t := queues.ProgressTopic(r.letters.Topic, int16(r.letters.Partitions.NumReplicas()))
	_, err := connect.Topic(ctx, r.Admin, t.Name)
	if !errors.Is(err, kerr.UnknownTopicOrPartition) {
		if err == nil {
			err = r.checkProgressTopic(ctx, t.Name)
		}
		return err
	}
	_, err = t.Create(ctx, r.Transport(), false)
	return err
}

// awaitProgress waits until the topic of the progress can be read, and has no open transaction.
func (r *replay) awaitProgress(ctx context.Context) error {
	topic := progressTopic(r.letters.Topic)
	for {
		written, writtenErr := endOffset(ctx, r.Client, placement.ID{Topic: topic}, false)
		stable, stableErr := endOffset(ctx, r.Client, placement.ID{Topic: topic}, true)
		err := cmp.Or(writtenErr, stableErr)
		if err == nil && stable >= written {
			return nil
		}
		select {
		case <-time.After(retryInterval):
		case <-ctx.Done():
			return fmt.Errorf("waiting for topic %q: %w", topic, cmp.Or(err, errors.New("it has an open transaction")))
		}
	}
}

// checkProgressTopic refuses a topic that would forget the progress. It trusts one whose settings the user may not read.
func (r *replay) checkProgressTopic(ctx context.Context, topic string) error {
	described, _ := kadm.FirstE(r.Admin.DescribeTopicConfigs(ctx, topic))
	for _, c := range described.Configs {
		if c.Key == "cleanup.policy" && c.MaybeValue() != "compact" {
			return fmt.Errorf("topic %q keeps the progress of replays, which its retention would delete; "+
				"set cleanup.policy=compact on it", topic)
		}
	}
	return nil
}

// readProgress returns the stored progress by its key.
func (r *replay) readProgress(ctx context.Context) (map[string]progress, error) {
	stored := map[string]progress{}
	selection := consume.Selection{Topics: []string{progressTopic(r.letters.Topic)}, To: changes.End()}
	err := r.read(ctx, selection, func(records []*kgo.Record) error {
		for _, record := range records {
			var p progress
			if err := json.Unmarshal(record.Value, &p); err != nil || p.Began < 0 || p.Began > p.Next {
				return fmt.Errorf("offset %d of topic %q is not the progress of a replay; "+
					"only gregor queue replay may write to this topic", record.Offset, record.Topic)
			}
			if key, counts := r.localKey(record); counts {
				stored[key] = p
			}
		}
		return nil
	})
	if r.dryRun && errors.Is(err, kerr.UnknownTopicOrPartition) {
		return nil, nil
	}
	return stored, err
}

// localKey returns the key that a record of the progress would have if it had been written in this cluster. A mirror
// may have copied the record without the jobs of its transaction, and then it does not count.
func (r *replay) localKey(record *kgo.Record) (key string, counts bool) {
	origin := r.origins[record.Topic].At(record.Offset)
	if origin == "" {
		return string(record.Key), true
	}
	id, _ := base64.RawURLEncoding.DecodeString(origin) // an invalid id matches no key
	rest, matches := strings.CutPrefix(string(record.Key), fmt.Sprintf("%x/", id))
	return fmt.Sprintf("%x/%s", [16]byte(r.letters.ID), rest), matches && r.origins[r.letters.Topic].Has(origin)
}

// read passes the whole selection to handle, or fails.
func (r *replay) read(ctx context.Context, selection consume.Selection, handle func([]*kgo.Record) error) error {
	reader, err := consume.NewReader(ctx, &r.Connection, selection, r.Err)
	if err == nil {
		err = reader.Run(ctx, handle)
	}
	if ctx.Err() != nil {
		return errors.New("interrupted")
	}
	return err
}
