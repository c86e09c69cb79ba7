package console

import (
	"context"
	"math"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/compat/harness"
	"gregor/compat/internal/cluster"
	"gregor/compat/internal/long"
	"gregor/compat/internal/poll"
)

// TestIncident opens the console of three nodes only when one of them is down, a consumer is slow and another is stuck.
// It is long because a consumer counts as stuck after two minutes.
func TestIncident(t *testing.T) {
	long.Only(t)
	t.Parallel()
	nodes, console := startCluster(t)
	runTroubledShop(t, nodes[0])
	nodes[2].Kill(t)

	b := startBrowser(t, "http://"+console)
	b.step("overview", func(_ *testing.T, b *browser) {
		b.open("/")
		b.see("2 of 3", "gregor cluster drain ", " -b "+nodes[0].Addr())
		b.waitUpTo(4*patience, `document.body.innerText.includes("has a consumer that is not advancing.")`)
		b.waitUpTo(3*patience, `document.body.innerText.includes("has a slow consumer.")`)
		b.miss("No measurements yet")
		b.audit("incident-overview")
	})
	b.step("stuck group", stuckGroup)
	b.step("brokers", func(t *testing.T, b *browser) {
		b.follow("Brokers")
		b.see("2 of 3 brokers", "Not registered", "Automatic moves", "too few to take all its replicas")
		b.audit("incident-brokers")
		gregor(t, "gregor cluster pause -b "+nodes[0].Addr())
		b.see("gregor cluster resume")
		gregor(t, eval[string](b, `[...document.querySelectorAll("code")].find((c) => /resume/.test(c.innerText)).innerText`))
		b.miss("gregor cluster resume")
	})
	b.step("other pages", func(_ *testing.T, b *browser) {
		for name, path := range map[string]string{
			"slow-group": "/groups/billing", "incident-clients": "/clients",
			"incident-partitions": "/topics/orders/partitions", "incident-moves": "/moves",
		} {
			b.open(path)
			b.audit(name)
		}
	})
}

func stuckGroup(t *testing.T, b *browser) {
	b.follow("Groups")
	b.see("Not advancing", "Slow", "Healthy")
	b.audit("incident-groups")
	b.submit("Filter", "verdict", "stuck")
	b.miss("billing")
	b.follow("invoices")
	b.see("invoices-1 is not advancing.", "It may be pausing on purpose")
	b.audit("stuck-group")
	b.show(screen{360, 740, "light"})
	b.waitFor(`document.querySelector(".tiles").getBoundingClientRect().bottom + scrollY <= innerHeight`)
	b.show(desktopLight)

	// The consumer stands still in all its partitions, so the page points at none. It links to the next record of each.
	b.see("Only the consumer's log can tell", "orders-0", "orders-1", "orders-2")
	b.miss("Show the record")
	links := eval[[]string](b, `[...document.querySelectorAll('a[title="Show the next record"]')].map((a) => a.getAttribute("href"))`)
	for _, link := range links {
		b.open(link)
		b.see("order-")
		if strings.Contains(b.text(), poison) {
			return
		}
	}
	t.Errorf("none of %q shows %s", links, poison)
}

// gregor runs a command as a user would paste it.
func gregor(t *testing.T, command string) {
	t.Helper()
	binary, err := filepath.Abs(harness.Binary(t))
	check(t, err)
	if out, err := exec.Command("sh", "-c", `gregor() { "$0" "$@"; }; `+command, binary).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", command, err, out)
	}
}

// startCluster returns three nodes, and the address of the first one's console.
func startCluster(t *testing.T) (nodes cluster.Cluster, console string) {
	configs := cluster.Configs(t, 3, "offsets.topic.num.partitions=1", "group.initial.rebalance.delay.ms=0")
	consoles := []string{harness.FreeAddr(t), harness.FreeAddr(t), harness.FreeAddr(t)}
	for i := range configs {
		configs[i].Flags = append(configs[i].Flags, "--http", consoles[i])
	}
	return cluster.Start(t, configs), consoles[0]
}

// poison is the key of the record that the group invoices does not get past.
const poison = "order-48100"

func runTroubledShop(t *testing.T, node *harness.Broker) {
	admin := kadm.NewClient(node.Client(t))
	poll.Until(t, patience, func() error {
		_, err := admin.CreateTopic(t.Context(), 3, 3, nil, "orders") // fails until all nodes have registered
		return err
	})
	checkout, start := node.Client(t, kgo.ClientID("checkout"), kgo.UnknownTopicRetries(-1)), time.Now()
	n := 0
	for ; n < 3*orders; n++ {
		record := order(n)
		record.Timestamp = start.Add(time.Duration(n-3*orders) * 50 * time.Millisecond)
		checkout.Produce(t.Context(), record, nil)
		if n%100 == 99 { // a record counts as no older than the newest one in its batch
			check(t, checkout.Flush(t.Context()))
		}
	}
	repeat(t, func(ctx context.Context) {
		for range 12 + int(6*math.Sin(time.Since(start).Seconds()/12)) {
			checkout.Produce(ctx, order(n), nil)
			n++
		}
		time.Sleep(500 * time.Millisecond)
	})

	// The consumer may get stuck before it has read from every partition. The page would then warn of those too.
	var beginning kadm.Offsets
	for partition := range int32(3) {
		beginning.AddOffset("orders", partition, 0, -1)
	}
	poll.Until(t, patience, func() error { return admin.CommitAllOffsets(t.Context(), "invoices", beginning) })

	consume(t, node, "analytics", "analytics-1", func(context.Context, *kgo.Record) {})
	consume(t, node, "invoices", "invoices-1", func(ctx context.Context, r *kgo.Record) {
		if r.Offset < 5 {
			time.Sleep(time.Second) // so that the group commits several times, and has a rhythm
		}
		if string(r.Key) == poison {
			<-ctx.Done()
		}
	})
	for _, id := range []string{"billing-1", "billing-2", "billing-3"} {
		consume(t, node, "billing", id, func(_ context.Context, r *kgo.Record) {
			if r.Partition == 1 {
				time.Sleep(200 * time.Millisecond)
			}
		})
	}
}

// consume adds a member that handles the orders one at a time, and commits those that it has handled.
func consume(t *testing.T, node *harness.Broker, group, clientID string, handle func(context.Context, *kgo.Record)) {
	client := node.Client(t, kgo.ClientID(clientID), kgo.ConsumerGroup(group), kgo.ConsumeTopics("orders"),
		kgo.Balancers(kgo.RangeBalancer()), kgo.AutoCommitMarks(), kgo.AutoCommitInterval(time.Second))
	repeat(t, func(ctx context.Context) {
		for _, record := range client.PollRecords(ctx, 1).Records() {
			handle(ctx, record)
			client.MarkCommitRecords(record)
		}
	})
}
