package integration_test

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/health"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/memstore"
	"gregor/broker/internal/testkit/tieredtest"
	"gregor/broker/internal/tiered/layout"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/internal/problem"
	"gregor/internal/protocol"
	"gregor/internal/testkit/waittest"
)

func scrub(b *brokertest.Broker) (result protocol.ScrubResult) {
	c := b.Dial()
	question := &protocol.QuestionRequest{Name: string(protocol.Scrub), Body: fmt.Appendf(nil, `{"id": %q}`, rand.Text())}
	for !result.Done {
		response := kafkatest.Do[*protocol.QuestionResponse](c, 0, question)
		brokertest.Must(b.T, kerr.ErrorForCode(response.ErrorCode), json.Unmarshal(response.Body, &result))
	}
	return result
}

func remoteDamage(b *brokertest.Broker) string {
	for _, p := range brokertest.Part[*health.Checks](b).Problems() {
		if p.Kind == problem.RemoteObjectDamaged {
			return p.String()
		}
	}
	return ""
}

func copyAt(b *brokertest.Broker, offset int64) layout.Name {
	v, err := tieredtest.Service(b).View(b.Partition(topic, 0))
	brokertest.Must(b.T, err)
	segment, _ := v.Find(offset)
	return v.Partition.Name(segment)
}

func TestScrubFindsDamagedObjects(t *testing.T) {
	t.Parallel()
	b, store := filled(t)
	for _, key := range append(copyAt(b, 0).Keys(), copyAt(b, 10).Keys()...) {
		data, err := objectstore.ReadAll(t.Context(), store, key, 1<<20)
		brokertest.Must(t, err)
		for state, damage := range map[string]func(){
			"missing":   func() { store.Delete(t.Context(), key) },
			"too short": func() { objectstore.PutBytes(t.Context(), store, key, data[:len(data)-1]) },
			"archived":  func() { store.Archive(key) },
		} {
			damage()
			if r := scrub(b); r.Damaged != 1 || r.Findings[0].File != key || !strings.Contains(remoteDamage(b), state) {
				t.Fatalf("%s is %s: %+v, and the problem is %q", key, state, r, remoteDamage(b))
			}
			brokertest.Must(t, objectstore.PutBytes(t.Context(), store, key, data))
			if r := scrub(b); r.Damaged > 0 || len(r.Failures) > 0 || remoteDamage(b) != "" {
				t.Fatalf("%s is back: %+v, and the problem is %q", key, r, remoteDamage(b))
			}
		}
	}
}

func TestScrubCopiesLocalRecordsAgain(t *testing.T) {
	t.Parallel()
	b, store := filled(t)
	lost := copyAt(b, 30)
	store.Archive(lost.Log())
	if r := scrub(b); r.Damaged > 0 {
		t.Fatalf("%+v", r)
	}
	waittest.For(t, func() bool { now := copyAt(b, 30); return now.StartOffset == 30 && now != lost })
	checkCopies(b, store, 40)
}

func TestRemoteDamageIsFoundByAPassAndOutlastsARestart(t *testing.T) {
	t.Parallel()
	b, store := filled(t)
	brokertest.Must(t, store.Delete(t.Context(), copyAt(b, 10).Log()))
	for _, interval := range []string{"100", "86400000"} {
		b.Stop()
		b = tieredtest.Start(t, b.DataDir(), store, "gregor.scrub.interval.ms", interval)
		waittest.For(t, func() bool { return strings.Contains(remoteDamage(b), "trim orders -p 0 --before 20") })
	}
	saved, err := os.ReadFile(filepath.Join(b.DataDir(), "gregor-scrub.json"))
	if !strings.Contains(string(saved), `"remote":[{"topic":"orders","partition":0,"offset":0}]`) {
		t.Errorf("the progress is %s, %v", saved, err)
	}
	kafkatest.Do[kmsg.Response](b.Dial(), 2, kafkatest.DeleteRecordsRequest(topic, 0, 20))
	if text := remoteDamage(b); text != "" {
		t.Errorf("after the trim: %s", text)
	}
}

func TestScrubTakesNeitherAnOutageNorExpiryForDamage(t *testing.T) {
	t.Parallel()
	b, store := filled(t)
	expiring, stored := copyAt(b, 10).Manifest(), b.Partition(topic, 0).Log
	store.SetFaults(func(op memstore.Op, key string) memstore.Fault {
		if op == memstore.Get && key == expiring {
			stored.MoveStart(20)
			store.Delete(t.Context(), key)
		}
		return memstore.None
	})
	if r := scrub(b); r.Damaged > 0 || len(r.Failures) > 0 {
		t.Errorf("while a segment expires: %+v", r)
	}
	store.SetFaults(func(memstore.Op, string) memstore.Fault { return memstore.Fail })
	if r := scrub(b); r.Damaged > 0 || len(r.Failures) != 1 || remoteDamage(b) != "" {
		t.Errorf("in an outage: %+v", r)
	}
}
