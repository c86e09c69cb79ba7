package integration_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/testkit/shorttest"
	"gregor/internal/testkit/waittest"
)

type registered struct {
	Subject, Schema string
	Version, ID     int
}

// tryToRegister reports false if the broker is down or asks for a retry.
func tryToRegister(t testing.TB, client *http.Client, addr, subject, text string) (r registered, ok bool) {
	resp, err := client.Post("http://"+addr+"/subjects/"+subject+"/versions", "", strings.NewReader("{"+field(text)+"}"))
	if err != nil {
		return r, false
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode >= 500 {
		return r, false
	}
	if json.Unmarshal(body, &r) != nil || r.Schema != text {
		t.Errorf("registering %s: %s", text, body)
	}
	return r, true
}

func TestRegistrationsGoOnWhileLeadersAreKilled(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		q := brokertest.StartCluster(t, 3, on()...)
		var addrs [3]atomic.Value
		for i, b := range q.Brokers {
			addrs[i].Store(b.RegistryAddr())
		}
		var workers sync.WaitGroup
		defer workers.Wait()
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		var count atomic.Int64
		var acknowledged [6][]registered
		for w := range acknowledged {
			client := clientOf(q.Brokers[0]).HTTP
			workers.Go(func() {
				// Workers race for the same schemas under different subjects, and for the same subjects.
				for attempt := w; ctx.Err() == nil; attempt++ {
					n := len(acknowledged[w])
					text := fmt.Sprintf(`{"type":"record","name":"R","fields":[{"name":"f%d_%d","type":"int","default":0}]}`, n, w%3)
					if r, ok := tryToRegister(t, client, addrs[attempt%3].Load().(string), fmt.Sprint("s", n/10, "-", w%2), text); ok {
						acknowledged[w] = append(acknowledged[w], r)
						count.Add(1)
					}
				}
			})
		}
		progress := func() {
			goal := count.Load() + 30
			waittest.For(t, func() bool { return count.Load() >= goal })
		}
		for range 3 {
			progress()
			leader := q.WaitForISR("_schemas", 0, 0, 1, 2)
			id := leader.NodeID()
			leader.Kill()
			progress()
			q.Start(id)
			addrs[id].Store(q.Brokers[id].RegistryAddr())
		}
		stop()
		workers.Wait()

		for _, b := range q.Brokers {
			var list []registered
			clientOf(b).Get("/schemas").Want(200).JSON(&list)
			stored, ids, texts, versions := map[registered]bool{}, map[string]int{}, map[int]string{}, map[string]bool{}
			for _, r := range list {
				if (ids[r.Schema] != 0 || texts[r.ID] != "") && ids[r.Schema] != r.ID || versions[r.Subject+r.Schema] {
					t.Fatalf("%+v is there twice, or shares its id", r)
				}
				stored[r], ids[r.Schema], texts[r.ID], versions[r.Subject+r.Schema] = true, r.ID, r.Schema, true
			}
			for _, list := range acknowledged {
				for _, r := range list {
					if !stored[r] {
						t.Fatalf("%+v was acknowledged, and is lost", r)
					}
				}
			}
		}
	})
}

func TestKnownSchemasWorkWithoutALeader(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		var wall registryClock
		q := brokertest.NewCluster(t, 3, on()...)
		for i := range q.Configs {
			q.Configs[i].Now = wall.now
		}
		q.StartAll()
		q.CreateTopic("_schemas", []int32{2}, "cleanup.policy", "compact")
		q.CreateTopic("t", []int32{0}, validateValues, "true")
		c, k := clientOf(q.Brokers[0]), q.Leader("t", 0).Dial()
		play(c, "GET /schemas/ids/1 -> 40403")
		play(clientOf(q.Brokers[1]), "POST /subjects/t-value/versions {$A} -> 200")
		play(c, "GET /schemas/ids/1 -> 200")
		waittest.For(t, func() bool { return registryProduce(k, "k", framed(1)) == 0 })

		q.Brokers[2].Kill()
		wall.expireCaches()
		play(c, "GET /schemas/ids/1 -> 200 $A")
		waittest.For(t, func() bool { return registryProduce(k, "k", framed(1)) == 0 })
		wantCode(t, registryProduce(k, "k", framed(2)), kerr.NotEnoughReplicas)

		q.Settings[2] = []string{"gregor.registry.listener", ""}
		q.Start(2)
		play(c, "GET /subjects -> 50003 on every broker")
	})
}

func TestABurstOfRegistrationsIsServed(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		const shortestTimeout = 10 * time.Second
		q := brokertest.StartCluster(t, 3, on()...)
		b := q.Brokers[0]
		client := clientOf(b).HTTP
		var burst sync.WaitGroup
		for i := range shorttest.Pick(200, 40) {
			burst.Go(func() {
				text := fmt.Sprintf(`{"type":"int","n":%d}`, i)
				// On a slow machine a request may wait until its timeout. It must not be turned away before that.
				for range 10 {
					began := time.Now()
					if _, ok := tryToRegister(t, client, b.RegistryAddr(), fmt.Sprint("s", i%20), text); ok {
						return
					}
					if time.Since(began) < shortestTimeout {
						break
					}
				}
				t.Errorf("registration %d has failed", i)
			})
		}
		burst.Wait()
	})
}
