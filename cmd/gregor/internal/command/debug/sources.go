package debug

import (
	"cmp"
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"gregor/cmd/gregor/internal/client/question"
	"gregor/internal/config"
	"gregor/internal/protocol"
)

func ask[In, Out any](n node, q protocol.Question[In, Out], in In) source {
	return func(ctx context.Context) (any, error) {
		var answer Out
		err := question.AskBroker(ctx, n.Broker, q, in, &answer)
		return answer, err
	}
}

// status has a broker's version and its own problems. Apache Kafka tells neither, but its requests hint at its version.
func status(n node) source {
	return func(ctx context.Context) (any, error) {
		answer, err := ask(n, protocol.DescribeBroker, struct{}{})(ctx)
		if !errors.Is(err, question.ErrNotGregor) {
			return answer, err
		}
		req := kmsg.NewPtrApiVersionsRequest()
		req.ClientSoftwareName, req.ClientSoftwareVersion = "gregor-cli", "debug"
		resp, err := req.RequestWith(ctx, n)
		if err != nil {
			return nil, err
		}
		return map[string]string{"protocol_version": kversion.FromApiVersionsResponse(resp).VersionGuess()}, nil
	}
}

// settings returns the values by resource, source and key. For a topic it omits those that come from the broker.
func settings(n node, kind kmsg.ConfigResourceType, names ...string) source {
	return func(ctx context.Context) (any, error) {
		req := kmsg.NewPtrDescribeConfigsRequest()
		for _, name := range names {
			if name == "" {
				return nil, errors.New("the broker's id is not known")
			}
			req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kind, ResourceName: name})
		}
		resp, err := req.RequestWith(ctx, n)
		if err != nil {
			return nil, err
		}
		all := map[string]any{}
		var failures []error
		for _, r := range resp.Resources {
			all[r.ResourceName] = bySource(r)
			if err := kerr.ErrorForCode(r.ErrorCode); err != nil {
				all[r.ResourceName] = "missing: " + err.Error()
				failures = append(failures, err)
			}
		}
		if len(failures) == len(all) {
			return all, cmp.Or(failures...)
		}
		return all, nil
	}
}

func bySource(r kmsg.DescribeConfigsResponseResource) map[string]map[string]*string {
	values := map[string]map[string]*string{}
	for _, c := range r.Configs {
		if r.ResourceType == kmsg.ConfigResourceTypeTopic && c.Source != kmsg.ConfigSourceDynamicTopicConfig {
			continue
		}
		if c.IsSensitive || config.IsSecret(c.Name) {
			c.Value = new("[hidden]")
		}
		source := c.Source.String()
		if values[source] == nil {
			values[source] = map[string]*string{}
		}
		values[source][c.Name] = c.Value
	}
	return values
}
