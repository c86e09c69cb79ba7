package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/topology"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/admin/consequence"
	"gregor/internal/problem/advice"
)

func removeCommand(s *admin.Session) *cobra.Command {
	var id int32
	return s.Destructive(&cobra.Command{
		Use:        "remove ID",
		SuggestFor: []string{"unregister", "delete", "leave"},
		Short:      "Remove a drained and stopped node from the quorum",
		Long: `Removes a node for good, so that the quorum no longer counts on it. First move
its replicas with gregor cluster drain, and stop it. To replace a node, do not
remove it: start an empty one at its address. Stop and remove one node at a time.

One of the last two nodes must be removed while it runs, because the other alone
is no majority. It then stops by itself.

On ZooKeeper there is nothing to remove. Kafka in KRaft mode unregisters the
broker, and keeps its voters.`,
		Example: `  gregor cluster drain 4
  gregor cluster remove 4`,
		Args: func(c *cobra.Command, args []string) (err error) {
			if err := usage.Args(c, args); err != nil {
				return err
			}
			id, err = parseBrokerID(args[0])
			return err
		},
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE:              s.Run(func(ctx context.Context, _ []string) error { return remove(ctx, s, id) }),
	})
}

func remove(ctx context.Context, s *admin.Session, id int32) error {
	c, err := topology.Survey(ctx, s)
	if err != nil {
		return err
	}
	q, err := c.ReadQuorum(ctx, s)
	if err != nil {
		return err
	}
	if err := checkRemovable(c, q, id); err != nil {
		return err
	}
	// Kafka forgets a stopped broker as an observer, so only the cluster can tell whether it knows the ID.
	removed := struct {
		ID   int32          `json:"id"`
		Role *topology.Role `json:"role"`
	}{ID: id}
	if i := slices.IndexFunc(q.Members, func(m topology.Member) bool { return m.ID == id }); i >= 0 {
		removed.Role = &q.Members[i].Role
	}
	return s.Execute(ctx, admin.Change{
		Plan: []any{removed},
		Show: func(p *terminal.Page) {
			p.Row("NODE", "QUORUM-ROLE")
			p.Row(id, removed.Role)
		},
		Consequences: admin.Consequences(consequence.RemoveNode),
		Question:     fmt.Sprintf("Remove node %d?", id),
		Apply:        func(ctx context.Context) error { return unregister(ctx, otherBroker(s, c, id), id) },
		Done:         fmt.Sprintf("Removed node %d.", id),
	})
}

// checkRemovable repeats gregor's own checks, for --dry-run and because Kafka makes none.
func checkRemovable(c *topology.Cluster, q *topology.Quorum, id int32) error {
	if q == nil {
		return errors.New("the cluster has no quorum, or this user may not describe the cluster; " +
			"on ZooKeeper, a drained broker is gone once it has stopped")
	}
	if err := q.CheckLeader(); err != nil {
		return err
	}
	isPair := len(q.Members) == 2 && len(q.Voters()) == 2 // neither can stop without the loss of the majority
	switch b, _ := c.Broker(id); {
	case b.Replicas > 0:
		return advice.Errorf("node %d still has %s; run %s first",
			id, terminal.Count(b.Replicas, "replica"), advice.Command("cluster drain", id))
	case b.State == topology.Up && !isPair:
		return fmt.Errorf("node %d is running; stop it first", id)
	}
	return nil
}

// otherBroker avoids a running node that is to be removed, because it may stop before it responds.
func otherBroker(s *admin.Session, c *topology.Cluster, id int32) kmsg.Requestor {
	i := slices.IndexFunc(c.Brokers, func(b topology.Broker) bool { return b.ID != id && b.State == topology.Up })
	if i < 0 {
		return s.Client
	}
	return s.Client.Broker(int(c.Brokers[i].ID))
}

func unregister(ctx context.Context, broker kmsg.Requestor, id int32) error {
	req := kmsg.NewPtrUnregisterBrokerRequest()
	req.BrokerID = id
	resp, err := req.RequestWith(ctx, broker)
	if err != nil {
		return err
	}
	if resp.ErrorCode == kerr.BrokerIDNotRegistered.Code {
		return advice.Errorf("the cluster has no node %d; %s lists its nodes", id, advice.Command("cluster status"))
	}
	return admin.BrokerError(kerr.ErrorForCode(resp.ErrorCode), *cmp.Or(resp.ErrorMessage, new("")))
}
