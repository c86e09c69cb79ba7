package api

import (
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
)

func TestDenialNamesTheMissingRight(t *testing.T) {
	alice := Request{Principal: Principal{Type: "User", Name: "alice"}, authorizer: readOnly{}}
	anonymous := Request{Principal: Anonymous(), authorizer: readOnly{}}
	for _, c := range []struct {
		err  error
		code *kerr.Error
		want string
	}{
		{alice.Check(Write, Topic("orders")), kerr.TopicAuthorizationFailed, "User:alice needs WRITE on topic orders"},
		{alice.Check(Read, Group("g")), kerr.GroupAuthorizationFailed, "User:alice needs READ on group g"},
		{
			alice.Check(TwoPhaseCommit, TransactionalID("x")), kerr.TransactionalIDAuthorizationFailed,
			"User:alice needs TWO_PHASE_COMMIT on transactional id x",
		},
		{
			anonymous.Check(Alter, Cluster()), kerr.ClusterAuthorizationFailed,
			"User:ANONYMOUS needs ALTER on the cluster; this client has not authenticated",
		},
		{
			alice.CheckTopicID(Write, "orders", [16]byte{15: 1}), kerr.TopicAuthorizationFailed,
			"User:alice needs WRITE on topic with id AAAAAAAAAAAAAAAAAAAAAQ",
		},
		{
			alice.Check(Read, Topic(strings.Repeat("\u00e9", 10_000))), kerr.TopicAuthorizationFailed,
			"User:alice needs READ on topic " + strings.Repeat("\u00e9", maxNameInDenial/2) + "...",
		},
	} {
		if !errors.Is(c.err, c.code) || c.err.Error() != c.want {
			t.Errorf("got %v, want %s with %q", c.err, c.code.Message, c.want)
		}
	}
	if err := alice.Check(Read, Topic("public")); err != nil {
		t.Error(err)
	}
}
