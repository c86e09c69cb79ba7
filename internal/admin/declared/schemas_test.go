package declared

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/admin"
	"gregor/internal/protocol/registryapi"
	"gregor/internal/schema/schemaclient"
)

// closedCluster refuses every request.
type closedCluster struct{}

func (closedCluster) Request(context.Context, admin.Target, kmsg.Request) (kmsg.Response, error) {
	return nil, kerr.ClusterAuthorizationFailed
}

func TestUnchangedSubjectTakesThreeRequests(t *testing.T) {
	state, err := Read(strings.NewReader(`schemas: [{subject: s, schema: '"int"', type: avro}]`), "state.yaml", nil)
	if err != nil {
		t.Fatal(err)
	}
	answers := map[string]string{
		"/subjects/s/versions": `[1]`, "/subjects/s": `{"subject":"s","version":1,"id":1}`, "/config/s": `{}`,
	}
	var asked []string
	registry := schemaclient.Over(func(_ context.Context, r registryapi.Request) (registryapi.Response, error) {
		asked = append(asked, r.Path)
		return registryapi.Response{Status: http.StatusOK, Body: []byte(answers[r.Path])}, nil
	})
	p := &Plan{state: state, target: Target{
		Cluster:  closedCluster{},
		Registry: func(context.Context) (schemaclient.Client, error) { return registry, nil },
	}}
	if err := p.planSchemas(t.Context()); err != nil || len(p.Changes) > 0 {
		t.Errorf("changes %v, error %v", p.Changes, err)
	}
	if want := []string{"/subjects/s/versions", "/subjects/s", "/config/s"}; !slices.Equal(asked, want) {
		t.Errorf("asked for %q, want %q", asked, want)
	}
}
