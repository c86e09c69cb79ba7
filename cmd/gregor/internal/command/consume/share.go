package consume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/question"
	changes "gregor/internal/admin"
	"gregor/internal/problem"
	"gregor/internal/problem/advice"
)

// maxShareRecords limits the records that are locked for this member while the output is blocked.
const maxShareRecords = 500

// Acknowledgement is a flag for what a share group is told about the records that were printed.
type Acknowledgement kgo.AckStatus

// Set implements pflag.Value.
func (a *Acknowledgement) Set(text string) error {
	for _, status := range []kgo.AckStatus{kgo.AckAccept, kgo.AckRelease, kgo.AckReject} {
		if text == status.String() {
			*a = Acknowledgement(status)
			return nil
		}
	}
	return errors.New("must be accept, release or reject")
}

// String implements pflag.Value.
func (a *Acknowledgement) String() string { return a.status().String() }

// Type implements pflag.Value.
func (a *Acknowledgement) Type() string { return "type" }

func (a *Acknowledgement) status() kgo.AckStatus { return cmp.Or(kgo.AckStatus(*a), kgo.AckAccept) }

func (r *Reader) shareOptions() []kgo.Opt {
	return []kgo.Opt{
		kgo.ShareGroup(r.Share),
		kgo.ConsumeTopics(r.topics.Names()...),
		// A record that is fetched and not printed has used up one of its deliveries, so nothing is fetched ahead.
		kgo.ShareMaxRecordsStrict(),
		kgo.ShareMaxRecords(int32(min(cmp.Or(r.Count, maxShareRecords), maxShareRecords))),
		kgo.FetchMaxWait(idleAfter), // the brokers are asked in turn
		kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
			if err := results.Error(); err != nil {
				r.refused.Store(&err)
			}
		}),
	}
}

// checkShareGroup fails if the group cannot be joined, which the client would try again silently and without end.
func (r *Reader) checkShareGroup(ctx context.Context) error {
	req := kmsg.NewPtrShareGroupDescribeRequest()
	req.GroupIDs = []string{r.Share}
	resp, err := req.RequestWith(ctx, r.control)
	// A new Kafka cluster has no coordinator until it has created its internal topics.
	for kerr.IsRetriable(err) && ctx.Err() == nil {
		<-time.After(idleAfter)
		resp, err = req.RequestWith(ctx, r.control)
	}
	if err != nil {
		return admin.Unsupported(err, "share groups", "4.2")
	}
	for _, g := range resp.Groups {
		switch g.ErrorCode {
		case kerr.UnsupportedVersion.Code:
			return admin.BrokerError(kerr.UnsupportedVersion, *cmp.Or(g.ErrorMessage, new("")))
		case kerr.GroupIDNotFound.Code:
			listed, _ := r.admin.ListGroups(ctx) // the group's own coordinator has just responded
			if other := strings.ToLower(listed[r.Share].GroupType); other != "" && other != "share" {
				return fmt.Errorf("group %q is a %s group, not a share group; use --group, or another name", r.Share, other)
			}
		}
	}
	return nil
}

// deliverShared writes the records of one poll and acknowledges them. It releases those that it does not write, which
// the next poll would accept.
func (r *Reader) deliverShared(ctx context.Context, records []*kgo.Record, write func([]*kgo.Record) error) error {
	if len(records) == 0 {
		return nil
	}
	defer r.client.MarkAcks(kgo.AckRelease)
	if ctx.Err() != nil {
		return nil
	}
	if r.Count > 0 {
		records = records[:min(int64(len(records)), r.Count-r.count)]
	}
	if err := write(records); err != nil {
		return err
	}
	r.count += int64(len(records))
	r.client.MarkAcks(r.Ack.status(), records...)

	// This goes on after an interrupt, because the records have been printed.
	ctx, cancel := r.cluster.WithTimeout(context.WithoutCancel(ctx))
	defer cancel()
	const again = "share group %q may deliver some records again, because they were not acknowledged: %w"
	if err := r.client.FlushAcks(ctx); err != nil {
		return fmt.Errorf(again, r.Share, r.cluster.Explain(err))
	}
	if err := r.refused.Swap(nil); err != nil {
		r.warn(fmt.Errorf(again, r.Share, *err))
	}
	return nil
}

// leaveShareGroup hands back the records that were not printed without waiting for their locks to expire.
func (r *Reader) leaveShareGroup(ctx context.Context) {
	ctx, cancel := r.cluster.WithTimeout(context.WithoutCancel(ctx))
	defer cancel()
	_ = r.client.LeaveGroupContext(ctx) // if this fails, the session expires
}

// warnOfSkippedRecords explains why a new share group prints none of the records that are there, unlike every other
// use of the command. It says nothing to a user who may not describe the group.
func (r *Reader) warnOfSkippedRecords(ctx context.Context, bounds []changes.Partition) {
	var withRecords []string
	for _, b := range bounds {
		if b.Skips.Count(b.Start, b.End) > 0 {
			withRecords = append(withRecords, b.Topic)
		}
	}
	if len(withRecords) == 0 || !r.startsAtEnd(ctx) {
		return
	}
	described, err := r.admin.DescribeShareGroupOffsets(ctx, r.Share)
	for _, topic := range admin.Unique(withRecords) {
		if err == nil && len(described[r.Share].Offsets[topic]) == 0 {
			r.warn(advice.Errorf("share group %q is new to topic %q and starts at its end; %s can move it to the "+
				"earlier records", r.Share, topic, advice.Command("group reset")))
		}
	}
}

func (r *Reader) startsAtEnd(ctx context.Context) bool {
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = []kmsg.DescribeConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig,
		ResourceName: r.Share,
		ConfigNames:  []string{"share.auto.offset.reset"},
	}}
	resp, err := req.RequestWith(ctx, r.control)
	if err != nil || len(resp.Resources) != 1 || len(resp.Resources[0].Configs) != 1 {
		return false
	}
	reset := resp.Resources[0].Configs[0]
	if reset.Value == nil || *reset.Value != "latest" {
		return false
	}
	// A broker that has lost its settings takes earliest as the default, and does not describe that.
	return reset.Source == kmsg.ConfigSourceGroupConfig ||
		!question.Problems(ctx, r.control, "the broker").Has(problem.SettingsLost)
}
