package integration_test

import (
	"context"
	"slices"
	"testing"

	"gregor/broker/internal/server/configapi"
	"gregor/broker/internal/testkit/brokertest"
)

func TestFollowAfterResetRefreshesTopicThatIsBeingAdded(t *testing.T) {
	b := brokertest.Start(t, t.TempDir())
	f := brokertest.Part[*configapi.ChangeListener](b)
	var refreshed []string
	record := func(_ context.Context, names []string) error {
		refreshed = append(refreshed, names...)
		return nil
	}
	f.Topics = configapi.TopicRefresher{Catalog: b.Replicas().Catalog(), ByName: record}
	if _, err := f.Follow(t.Context()); err != nil {
		t.Fatal(err)
	}
	f.Reset()
	b.Change(brokertest.ConfigNotification("topics/new"))
	if _, err := f.Follow(t.Context()); err != nil || !slices.Contains(refreshed, "new") {
		t.Errorf("refreshed %v, error %v", refreshed, err)
	}
}
