package features

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/compat/bench/raw"
	"gregor/compat/bench/target"
)

// logins compares clients that connect at once, as after an outage, with as many that connect one after the other.
func logins(s *scene) (subject, baseline side) {
	var login *target.Login
	s.do(func() (err error) {
		login, err = (&target.Cluster{Brokers: []*target.Broker{s.Broker}}).Secure()
		return err
	})
	s.do(s.Broker.Start)
	topic := s.newTopic()
	s.do(func() error { return s.Broker.Do(func(c *raw.Conn) error { return login.Grant(c, topic) }) })
	clients := s.Scaled(500)
	inGroupsOf := func(atOnce int) side {
		return func() cost {
			return s.timed(func() {
				for done := 0; done < clients && s.err == nil; done += atOnce {
					errs := make([]error, atOnce)
					var running sync.WaitGroup
					for i := range errs {
						running.Go(func() { errs[i] = s.describeAs(login, topic) })
					}
					running.Wait()
					s.fail(cmp.Or(errs...))
				}
			})
		}
	}
	return inGroupsOf(clients), inGroupsOf(1)
}

// describeAs logs in on a new connection, and asks for a topic that only this user may see there.
func (s *scene) describeAs(login *target.Login, topic string) error {
	ctx, cancel := context.WithTimeout(s.Kind.Context(), s.patience())
	defer cancel()
	// The clients share the processors, so the handshakes of the last ones take long.
	patient := []kgo.Opt{kgo.DialTimeout(s.patience()), kgo.RequestTimeoutOverhead(min(s.patience(), 15*time.Minute))}
	client, err := kgo.NewClient(append(login.Options(), patient...)...)
	if err != nil {
		return err
	}
	defer client.Close()
	request := kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}}
	response, err := request.RequestWith(ctx, client.SeedBrokers()[0])
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(response.Topics[0].ErrorCode)
}
