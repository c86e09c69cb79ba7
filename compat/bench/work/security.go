package work

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/compat/bench/raw"
	"gregor/compat/bench/stats"
	"gregor/compat/bench/target"
)

const (
	aclCount   = 100_000
	aclsAtOnce = 1000
	aclPairs   = 20 // of slices, one with ACLs and one without
	aclRecord  = 100
)

func tlsProduce(e *Env) (Values, error) {
	return e.besideBulkServer("tls-produce", largePerQuest, func(e *Env) (Values, error) {
		u, err := e.floodLarge()
		return throughput("tls-produce", u, largePerQuest*largeBatch), err
	})
}

func tlsFetch(e *Env) (Values, error) {
	const bytes = fetchBytes / 4
	return e.withTopic(e.topic(), largePerQuest, func(*raw.Conn) (Values, error) {
		if err := e.fillLarge(largePerQuest, bytes); err != nil {
			return nil, err
		}
		u, err := e.fetchFrom(largePerQuest, bytes/largePerQuest/largeBatch*largeRecords)
		return throughput("tls-fetch", u, 1), err
	})
}

// tlsIdle uses a new broker, since one that has served a load has free memory for the connections.
func tlsIdle(e *Env) (v Values, err error) {
	if e.Kind, err = e.Kind.WithTLS(); err != nil {
		return nil, err
	}
	return e.OnBroker(func(b *target.Broker) (Values, error) {
		if err := b.Start(); err != nil {
			return nil, err
		}
		time.Sleep(e.Warm)
		v := Values{}
		return v, idleConnections(b, "tls-idle/connection", v)
	})
}

// acls100000 compares a broker that has an authorizer and 100,000 ACLs with one that has neither. The requests are
// small and not synced, so that nothing hides the cost of the check.
func acls100000(e *Env) (Values, error) {
	open, guarded := e.sub("open"), e.sub("guarded")
	guarded.Kind = e.Kind.With("authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"allow.everyone.if.no.acl.found=true") // lets the client create the ACLs without being a super user
	return open.OnBroker(func(*target.Broker) (Values, error) {
		return guarded.OnBroker(func(b *target.Broker) (Values, error) {
			for _, side := range []*Env{open, guarded} {
				side.Warm, side.Window = e.Window/50, e.Window/5
				if err := side.Broker.Start(); err != nil {
					return nil, err
				}
				err := side.Broker.Do(func(c *raw.Conn) error { return c.CreateTopic(side.topic(), smallConns, unsynced()) })
				if err != nil {
					return nil, err
				}
			}
			if err := b.Do(func(c *raw.Conn) error { return createACLs(c, guarded.topic()) }); err != nil {
				return nil, err
			}
			return alternate(open, guarded)
		})
	})
}

// alternate runs short slices in the order A B B A, so that a drift of the machine's speed cancels out.
func alternate(open, guarded *Env) (Values, error) {
	sides := [2]*Env{open, guarded}
	if err := errors.Join(open.Broker.Pause(), guarded.Broker.Pause()); err != nil {
		return nil, err
	}
	var rates [2][]float64
	var shares []float64
	for pair := range aclPairs {
		for turn := range sides {
			i := (pair + turn) % 2
			e := sides[i]
			if err := errors.Join(target.Settle(e.Dir), e.Broker.Resume()); err != nil {
				return nil, err
			}
			u, err := e.flood(e.smallCycles(aclRecord), 1)
			if err := errors.Join(err, e.Broker.Pause()); err != nil {
				return nil, err
			}
			rates[i] = append(rates[i], perSecond(u.Count, u.Wall))
		}
		shares = append(shares, rates[1][pair]/rates[0][pair])
	}
	return Values{
		"acls-100000/none": stats.Median(rates[0]), "acls-100000/rate": stats.Median(rates[1]),
		"acls-100000/share": stats.Median(shares), "acls-100000/error": stats.MedianError(shares),
	}, nil
}

// createACLs gives ten users rights on each of 10,000 topics and prefixes. The client's right on its topic comes last.
func createACLs(c *raw.Conn, topic string) error {
	for from := 0; from < aclCount; from += aclsAtOnce {
		req := kmsg.NewPtrCreateACLsRequest()
		req.SetVersion(2)
		for i := from; i < from+aclsAtOnce; i++ {
			acl := kmsg.CreateACLsRequestCreation{
				ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: fmt.Sprintf("bench-%05d", i/10),
				ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, Principal: fmt.Sprint("User:app-", i%997),
				Host: "*", Operation: kmsg.ACLOperationWrite, PermissionType: kmsg.ACLPermissionTypeAllow,
			}
			switch {
			case i == aclCount-1:
				acl.ResourceName, acl.Principal = topic, "User:ANONYMOUS"
			case i >= aclCount-10:
				acl.ResourceName = topic
			case i/10%5 == 1:
				acl.ResourcePatternType = kmsg.ACLResourcePatternTypePrefixed
			}
			req.Creations = append(req.Creations, acl)
		}
		resp, err := c.Do(req)
		if err != nil {
			return err
		}
		for _, r := range resp.(*kmsg.CreateACLsResponse).Results {
			if err := kerr.ErrorForCode(r.ErrorCode); err != nil {
				return fmt.Errorf("CreateAcls: %w", err)
			}
		}
	}
	return requireDenied(c, "bench-00000")
}

// requireDenied makes sure that the broker applies its ACLs, or the comparison would measure nothing.
func requireDenied(c *raw.Conn, topic string) error {
	meta, err := c.Metadata(topic)
	if err == nil && (len(meta.Topics) != 1 || meta.Topics[0].ErrorCode != kerr.TopicAuthorizationFailed.Code) {
		err = fmt.Errorf("the broker does not apply its ACLs: Metadata for %s, which belongs to other users, is not denied", topic)
	}
	return err
}
