package diskspace

import (
	"fmt"
	"strings"

	"gregor/broker/internal/core/api"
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

	largest []topicSize
}

type topicSize struct {
	name  string
	bytes int64
}

func everyTopic(string) bool { return true }

// VisibleTo returns a filter for the topics that the sender of req may describe.
func VisibleTo(req api.Request) func(topic string) bool {
	return func(topic string) bool { return req.May(api.Describe, api.Topic(topic)) }
}

// Largest lists the largest of the visible topics with their sizes on this file system. It is empty if there are none.
func (s *Stop) Largest(visible func(topic string) bool) string {
	var named []string
	for _, t := range s.largest {
		if len(named) < maxNamed && visible(t.name) {
			named = append(named, fmt.Sprintf("%s (%s)", t.name, bytesText(t.bytes)))
		}
	}
	return strings.Join(named, ", ")
}

// Err returns the error for a rejected write, which names no topics. It wraps log.ErrNoSpace, so clients get the
// retriable KAFKA_STORAGE_ERROR.
func (s *Stop) Err() error { return s.err("") }

// ErrFor is Err with the largest topics that the sender of req may describe.
func (s *Stop) ErrFor(req api.Request) error { return s.err(s.Largest(VisibleTo(req))) }

func (s *Stop) err(largest string) error {
	text := fmt.Sprintf("the broker's disk is nearly full, with %s of %s free; writes resume at %s free "+
		"(gregor.disk.write.stop.percent); lower the retention of a topic, delete one, or make the disk larger",
		bytesText(s.Free), bytesText(s.Total), bytesText(s.ResumeFree))
	if largest != "" {
		text += "; largest topics: " + largest
	}
	return stopError(text)
}

type stopError string

func (e stopError) Error() string { return string(e) }
func (stopError) Unwrap() error   { return log.ErrNoSpace }
