package integration_test

import (
	"slices"
	"strings"
	"testing"

	"gregor/broker/internal/operate/inspect/brokerview"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/webtest"
	"gregor/internal/testkit/waittest"
)

func TestRolesInTheQuorum(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		q := brokertest.StartCluster(t, 3, webtest.Settings()...)
		c := webtest.For(q.Brokers[0])
		roles := func() (all []brokerview.Role) {
			var list struct{ Items []brokerview.Broker }
			c.Get("/api/v1/brokers").Want(200).JSON(&list)
			for _, b := range list.Items {
				all = append(all, b.QuorumRole)
			}
			slices.Sort(all)
			return all
		}
		waittest.For(t, func() bool { return slices.Equal(roles(), []brokerview.Role{"leader", "voter", "voter"}) })
		c.Get("/brokers").Want(200, "Quorum", "Voter")

		q.Brokers[2].Kill()
		waittest.For(t, func() bool { return kinds(stats(c)) == "unregistered_broker" })
		c.Get("/").Want(200, "Node 2 is down",
			"gregor cluster remove 2 -b "+q.Brokers[0].Addr())

		var down struct{ Items []brokerview.Broker }
		c.Get("/api/v1/brokers").Want(200).JSON(&down)
		if address := down.Items[2].QuorumAddress; address == "" || !strings.Contains(c.Get("/brokers").Body, address) {
			t.Errorf("the page lacks the address of %+v", down.Items[2])
		}

		q.Brokers[1].Kill()
		waittest.For(t, func() bool { return strings.HasPrefix(kinds(stats(c)), "no_quorum_leader") })
		c.Get("/").Want(200, "fewer than 2 of its 3 voters")
		c.Get("/brokers").Want(200, "The quorum is lost", "1 of 3 brokers running", "gregor cluster status -b ").
			Without(">Controller<")
		q.Brokers[0].Kill()
	})
}
