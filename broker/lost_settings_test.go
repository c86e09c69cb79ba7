package broker_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/coordinator/groupcoord/groupconfig"
	"gregor/broker/internal/core/health"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/internal/problem"
)

const lostSettingsFile = "gregor-settings-lost.txt"

func startsAtEarliest(b *brokertest.Broker, group string) bool {
	return brokertest.Part[*groupconfig.Source](b).Share(group).Reset.Strategy == config.ResetEarliest
}

func wantSettingsLost(t *testing.T, b *brokertest.Broker, want bool) {
	t.Helper()
	reported := slices.ContainsFunc(brokertest.Part[*health.Checks](b).Problems(), func(p problem.Problem) bool {
		return p.Kind == problem.SettingsLost && strings.Contains(p.String(), "gregor repair settings_lost")
	})
	if earliest := startsAtEarliest(b, "workers"); reported != want || earliest != want {
		t.Fatalf("reported: %t, share groups start at the earliest offset: %t; want %t", reported, earliest, want)
	}
}

func TestLostSettingsAreReportedUntilAcknowledged(t *testing.T) {
	for name, lose := range map[string]func(file string) error{
		"removed":   os.Remove,
		"emptied":   func(file string) error { return os.Truncate(file, 0) },
		"no topics": os.Remove,
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			open := []string{"authorizer.class.name", config.StandardAuthorizer, "allow.everyone.if.no.acl.found", "true"}
			b := brokertest.Start(t, dir, open...)
			if name != "no topics" {
				b.Dial().CreateTopic("jobs", 1)
			}
			b.Stop()
			brokertest.Must(t, lose(filepath.Join(dir, meta.FileName)))
			for range 2 {
				wantErrorText(t, brokertest.New(t, broker.Config{}, dir, open...).Start(t.Context()), "gregor repair")
				b = brokertest.Start(t, dir)
				wantSettingsLost(t, b, true)
				latest := kafkatest.Set("share.auto.offset.reset", "latest")
				b.Dial().IncrementalAlter(kmsg.ConfigResourceTypeGroupConfig, "own", false, latest)
				if startsAtEarliest(b, "own") {
					t.Error("the group's own setting is ignored")
				}
				b.Stop()
			}
			brokertest.Must(t, os.Remove(filepath.Join(dir, lostSettingsFile)))
			wantSettingsLost(t, brokertest.Start(t, dir, open...), false)
		})
	}
}

func TestKafkasDirectoryHasNoLostSettings(t *testing.T) {
	dir, _ := unpack(t, "kafka-4.4.0/kraft.zip")
	wantSettingsLost(t, brokertest.Start(t, dir), false)
}
