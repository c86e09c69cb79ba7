package simulation

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// ErrDelivery is the violation of a delayed record that is delivered early or twice.
var ErrDelivery = errors.New("a wrong delivery")

// targetOf returns the topic to which a drawn topic delivers. It outlasts the topics of that name.
func targetOf(topic string) string { return topic + ".due" }

// place is where a record has been delivered.
type place struct {
	partition int32
	offset    int64
}

// delivery is one arrival of a record in its target. The times are the brokers', in milliseconds.
type delivery struct {
	place
	appended, delivered int64
}

func deliveryOf(record *kgo.Record) delivery {
	d := delivery{place: place{record.Partition, record.Offset}, delivered: record.Timestamp.UnixMilli()}
	for _, header := range record.Headers {
		if header.Key == "gregor-original-timestamp" {
			d.appended, _ = strconv.ParseInt(string(header.Value), 10, 64) // 0 excuses nothing
		}
	}
	return d
}

// mayBeStoredAgain reports whether two deliveries are of two copies of a record, of which the first may have been
// deleted before the writer's retry. A new replica cannot recognize that retry, as docs/reference/limits.md says.
// h.mu must be held.
func (h *history) mayBeStoredAgain(e *entry, first, second delivery) bool {
	if second.appended < first.appended {
		first, second = second, first
	}
	// Retention waits for the delivery.
	afterDelivery := second.appended+h.allowed.clockError.Milliseconds() >= first.delivered
	return first.appended != second.appended && afterDelivery && h.mayExpire(e)
}

// originOf returns the history that has a delivered record, or nil if it is from an earlier topic of the same name.
func (t *drawnTopic) originOf(name []byte) *history {
	for _, h := range t.histories() {
		if strings.HasPrefix(string(name), h.name+" ") {
			return h
		}
	}
	return nil
}

// checkDelivery requires that a record is delivered once, and not early. c.mu and h.mu must be held.
func (c *consumer) checkDelivery(h *history, e *entry, record *kgo.Record) error {
	at := deliveryOf(record)
	first, ok := c.delivered[e]
	isTwice := ok && first.place != at.place && !e.repeatable
	if isTwice && !c.run.journal.excuses(storedAgain, h.mayBeStoredAgain(e, first, at)) {
		return fmt.Errorf("%w: %s of %s arrives as %+v and as %+v", ErrDelivery, e, h.name, first, at)
	}
	c.delivered[e] = at
	if delay := h.allowed.shortestDelay(); time.Since(e.sent.Truncate(time.Millisecond))+h.allowed.clockError < delay {
		return fmt.Errorf("%w: %s of %s has not waited for %v", ErrDelivery, e, h.name, delay)
	}
	return nil
}

// mayBeUndelivered reports whether a record may have been dropped while it waited, or in its target. Retention is no
// reason for that. h.mu must be held.
func (h *history) mayBeUndelivered(e *entry) bool {
	mayBeLost := e.gone && e.offset < h.setbacks.lostBelow
	// The disk may be that of any partition of the target.
	return mayBeLost || e.offset < h.trimRequested || h.allowed.watermarks.mayDelete("", e.sent)
}
