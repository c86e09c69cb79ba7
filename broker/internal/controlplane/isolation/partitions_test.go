package isolation

import (
	"context"
	"testing"

	"gregor/internal/meta"
)

func TestTopicIsDeletedOnlyOnEvidence(t *testing.T) {
	old, stored := [16]byte{1}, func(id [16]byte) []byte {
		return meta.TopicNode{ID: id, Replicas: meta.Replicas{0: {1}}}.Encode()
	}
	for name, c := range map[string]struct {
		data []byte
		err  error
		want bool
	}{
		"unchanged":     {data: stored(old)},
		"recreated":     {data: stored([16]byte{2}), want: true},
		"gone":          {err: meta.ErrNoNode, want: true},
		"without an id": {data: stored([16]byte{})},
		"unreadable":    {err: context.DeadlineExceeded},
	} {
		if got := isDeleted(old, c.data, c.err); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
