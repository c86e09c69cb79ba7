package remote

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/peers"
)

const prepareCommit = "PrepareCommit"

// ListCommitting is Committing with the requests of Kafka 3.0. Without saying so, those leave out the transactions that
// the link's user may not describe, and those that have no coordinator. A source before that release shows none.
func (c *Client) ListCommitting(ctx context.Context) (map[string]bool, error) {
	topics := map[string]bool{}
	err := c.eachBroker(func(broker int32, merge func(func())) error {
		names, err := c.committingAt(ctx, broker)
		if errors.Is(err, peers.ErrUnsupported) {
			return nil
		}
		merge(func() {
			for _, name := range names {
				topics[name] = true
			}
		})
		return err
	})
	return topics, err
}

func (c *Client) committingAt(ctx context.Context, broker int32) (topics []string, _ error) {
	list := &kmsg.ListTransactionsRequest{StateFilters: []string{prepareCommit}}
	listed, err := request[*kmsg.ListTransactionsResponse](ctx, c, broker, list, 0)
	if err != nil {
		return nil, err
	}
	if err := retriable(listed.ErrorCode); err != nil || len(listed.TransactionStates) == 0 {
		return nil, err
	}
	describe := kmsg.NewPtrDescribeTransactionsRequest()
	for _, txn := range listed.TransactionStates {
		describe.TransactionalIDs = append(describe.TransactionalIDs, txn.TransactionalID)
	}
	described, err := request[*kmsg.DescribeTransactionsResponse](ctx, c, broker, describe, 0)
	if err != nil {
		return nil, err
	}
	for _, txn := range described.TransactionStates {
		if err := retriable(txn.ErrorCode); err != nil {
			return nil, err
		}
		if txn.State != prepareCommit {
			continue
		}
		for _, t := range txn.Topics {
			topics = append(topics, t.Topic)
		}
	}
	return topics, nil
}

// retriable returns nil for a lasting refusal, which no wait would end.
func retriable(code int16) error {
	if err := kerr.ErrorForCode(code); kerr.IsRetriable(err) {
		return err
	}
	return nil
}
