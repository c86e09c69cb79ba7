package authorizer

import (
	"context"
	"path"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/security/acl"
	"gregor/broker/internal/security/acl/aclstore"
)

func notificationParents() []string {
	return []string{aclstore.LiteralChanges, aclstore.PrefixedChanges}
}

// load reads all rules. On ZooKeeper it sets the watches first, so that no change is missed.
func (a *Authorizer) load(ctx context.Context) error {
	if a.session == nil {
		return a.reload(ctx)
	}
	a.events = metatree.NewQueue(a.session, a.config.Jobs, "ACLs")
	for _, parent := range notificationParents() {
		if _, err := a.events.Watch(parent); err != nil {
			return err
		}
		a.notifications = append(a.notifications, &metatree.Notifications{Parent: parent})
	}
	if err := a.catchUp(ctx); err != nil {
		return err
	}
	a.events.Start(func(ctx context.Context, _ string) error {
		a.changing.Lock()
		defer a.changing.Unlock()
		return a.catchUp(ctx)
	})
	return nil
}

// CatchUp puts the rules into force that this broker of a cluster can read now. The authorizer may be nil.
func (a *Authorizer) CatchUp(ctx context.Context) error {
	if a == nil {
		return nil
	}
	return a.events.Await(ctx, aclstore.LiteralChanges)
}

func (a *Authorizer) reload(ctx context.Context) error {
	nodes, err := aclstore.ReadAll(ctx, a.config.Tree)
	if err != nil {
		return err
	}
	return a.publishRead(ctx, new(acl.Set), nodes)
}

// publishRead checks the tree after the nodes were read, because it may have been emptied at any time before.
func (a *Authorizer) publishRead(ctx context.Context, base *acl.Set, nodes []aclstore.Node) error {
	if err := a.config.SameCluster(ctx); err != nil {
		return err
	}
	a.publish(base, nodes)
	a.report(nodes)
	return nil
}

// catchUp applies what other brokers have changed. It reads all rules if notifications may have come and gone unseen:
// at the start, in a new session, and after an error.
func (a *Authorizer) catchUp(ctx context.Context) error {
	complete := a.inSync
	select {
	case <-a.expired:
		complete = false
	default:
	}
	a.inSync = false
	if !complete {
		a.expired = a.session.Expired()
	}
	fresh, err := a.listNotifications(ctx)
	if err != nil {
		return err
	}
	if !complete || a.refresh(ctx, fresh) != nil {
		if err := a.reload(ctx); err != nil {
			return err
		}
	}
	a.inSync = true
	for _, n := range a.notifications {
		n.DeleteOld(ctx, a.session, a.config.Now())
	}
	return nil
}

// listNotifications returns the paths of those that it has not seen before.
func (a *Authorizer) listNotifications(ctx context.Context) (fresh []string, err error) {
	for _, n := range a.notifications {
		paths, done, err := n.Fresh(ctx, a.session)
		if err != nil {
			return nil, err
		}
		done(a.config.Now())
		fresh = append(fresh, paths...)
	}
	return fresh, nil
}

// refresh reads the patterns that notifications name. It fails if one of them is gone or is not understood.
func (a *Authorizer) refresh(ctx context.Context, fresh []string) error {
	if len(fresh) == 0 {
		return nil
	}
	patterns := make([]acl.Pattern, len(fresh))
	err := controller.InParallel(len(fresh), func(i int) error {
		data, _, err := a.session.Get(ctx, fresh[i])
		if err == nil {
			patterns[i], err = aclstore.DecodeChange(path.Dir(fresh[i]), data)
		}
		return err
	})
	if err != nil {
		return err
	}
	nodes, err := aclstore.Read(ctx, a.session, api.Distinct(patterns))
	if err != nil {
		return err
	}
	return a.publishRead(ctx, a.rules.Load(), nodes)
}
