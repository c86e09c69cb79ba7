package clustersettings

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/cluster"
	"gregor/internal/config"
)

const describeTimeout = 5 * time.Second

// describeAll asks brokers for their static retention and their authorizer, and returns the answers that it got. Other
// keys are left out, because Apache Kafka has other defaults for them.
func describeAll(ctx context.Context, client cluster.Client, ids []int32) (map[int32]values, error) {
	ctx, cancel := context.WithTimeout(ctx, describeTimeout)
	defer cancel()
	answers := make([]values, len(ids))
	errs := make([]error, len(ids))
	var running sync.WaitGroup
	for i, id := range ids {
		running.Go(func() { answers[i], errs[i] = describe(ctx, client, id) })
	}
	running.Wait()
	found := map[int32]values{}
	for i, id := range ids {
		if errs[i] != nil {
			errs[i] = fmt.Errorf("DescribeConfigs on broker %d: %w", id, errs[i])
		} else {
			found[id] = answers[i]
		}
	}
	return found, errors.Join(errs...)
}

func describe(ctx context.Context, client cluster.Client, id int32) (values, error) {
	keys := append(retentionKeys(), authorizer)
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.IncludeSynonyms = true
	req.Resources = []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: strconv.Itoa(int(id)), ConfigNames: keys},
	}
	resp, err := client.Request(ctx, id, req)
	if err != nil {
		return nil, err
	}
	var entries []config.Entry
	for _, resource := range resp.(*kmsg.DescribeConfigsResponse).Resources {
		if err := kerr.ErrorForCode(resource.ErrorCode); err != nil {
			return nil, err
		}
		for _, c := range resource.Configs {
			e := config.Entry{Name: c.Name, Value: c.Value, Source: config.Source(c.Source)}
			for _, s := range c.ConfigSynonyms {
				e.Synonyms = append(e.Synonyms, config.Synonym{Name: s.Name, Value: s.Value, Source: config.Source(s.Source)})
			}
			if slices.Contains(keys, e.Name) {
				entries = append(entries, e)
			}
		}
	}
	if len(entries) == 0 {
		return nil, errors.New("the response has no settings")
	}
	return staticValues(entries), nil
}
