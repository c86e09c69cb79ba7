package diskspace

import (
	"fmt"
	"strings"

	"gregor/broker/internal/core/api"
	"gregor/internal/problem/advice"
	"gregor/log"
	"gregor/log/vfs"
)

const (
	maxNamed = 5 // topics in a message
	// maxRanked is the number of topics among which a message looks for those that its reader may know of.
	maxRanked = 50
)

// Stop says why a file system takes no more records. It does not change.
type Stop struct {
	vfs.Usage
	ResumeFree int64 // the free bytes from which it takes them again

	borrowed bool // without the jobs that repay, it would take records
	removing bool // likewise without the deleted files
	logs     logSizes
}

// logSizes is what the logs on a file system hold, in bytes.
type logSizes struct {
	all       int64
	deletable int64 // without the internal topics
	passing   int64 // the files of running jobs, and deleted ones
	largest   []topicSize
}

type topicSize struct {
	name          string
	bytes, closed int64 // in all segments, and in those that are not active
	internal      bool
	trimmable     bool
}

// shape says which steps free the needed bytes in the topic.
func (t topicSize) shape(needed int64) advice.Shape {
	switch {
	case !t.trimmable:
		return advice.Untrimmable
	case t.closed == 0:
		return advice.OneSegment
	case t.closed < min(needed, t.bytes):
		return advice.FewSegments
	}
	return advice.ManySegments
}

// Use says what fills the file system, and what has to go for writes to resume. Only visible topics count as largest.
func (s *Stop) Use(visible func(topic string) bool) advice.Disk {
	use := advice.Disk{
		Needed: s.ResumeFree - s.Free, Topics: s.logs.deletable, Other: s.logs.other(s.Usage),
		Borrowed: s.borrowed, Removing: s.removing,
	}
	for _, t := range s.logs.largest {
		if !t.internal && visible(t.name) {
			use.Largest = t.shape(use.Needed)
			break
		}
	}
	return use
}

// other returns the used bytes outside the logs.
func (l logSizes) other(usage vfs.Usage) int64 { return max(usage.Total-usage.Free-l.all-l.passing, 0) }

func everyTopic(string) bool { return true }

// VisibleTo returns a filter for the topics that the sender of req may describe.
func VisibleTo(req api.Request) func(topic string) bool {
	return func(topic string) bool { return req.May(api.Describe, api.Topic(topic)) }
}

// Largest lists the largest of the visible topics with their sizes on this file system. It is empty if there are none.
func (s *Stop) Largest(visible func(topic string) bool) string {
	var named []string
	for _, t := range s.logs.largest {
		if len(named) < maxNamed && visible(t.name) {
			named = append(named, fmt.Sprintf("%s (%s)", t.name, bytesText(t.bytes)))
		}
	}
	return strings.Join(named, ", ")
}

// Err returns the error for a rejected write, which names no topics. It wraps log.ErrNoSpace, so clients get the
// retriable KAFKA_STORAGE_ERROR.
func (s *Stop) Err() error { return s.err(func(string) bool { return false }) }

// ErrFor is Err with the largest topics that the sender of req may describe.
func (s *Stop) ErrFor(req api.Request) error { return s.err(VisibleTo(req)) }

func (s *Stop) err(visible func(topic string) bool) error {
	text := fmt.Sprintf("the broker's disk is nearly full, with %s of %s free; writes resume at %s free "+
		"(gregor.disk.write.stop.percent); %s",
		bytesText(s.Free), bytesText(s.Total), bytesText(s.ResumeFree), s.Use(visible).Fix())
	if largest := s.Largest(visible); largest != "" {
		text += "; largest topics: " + largest
	}
	return stopError(text)
}

type stopError string

func (e stopError) Error() string { return string(e) }
func (stopError) Unwrap() error   { return log.ErrNoSpace }
