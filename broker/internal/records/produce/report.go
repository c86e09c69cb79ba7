package produce

import (
	"errors"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/txncoord"
	"gregor/broker/internal/coordinator/txncoord/txn"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/refusal"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/registry/validation"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/log/batch"
)

const (
	javaSoftware = "apache-kafka-java"
	// namedJavaVersion is the version of Produce from which Java's producer tells its name (KIP-511).
	namedJavaVersion = 8
)

// report records the error of a batch, unless the producer overcomes it by itself. records may be only its start.
func (h *Handler) report(req *request, in *kmsg.ProduceRequestTopic, records []byte, size int, err error) {
	if relay.IsRelayed(req.Request) { // the console shows the error to its user
		return
	}
	if errors.Is(err, errUncertain) { // not the producer's fault; health names the transaction that hangs
		return
	}
	code := kafkaerr.Of(err)
	r := refusal.Refusal{Topic: in.Topic, Size: size, Error: errorText(err, code), Lost: req.body.Acks == 0}
	if t, _ := h.lookup(req.Version, in.Topic, in.TopicID); t != nil {
		r.Topic, r.Settings = t.Name, t.Config()
	}
	header, _ := batch.ReadHeader(records) // a message set has none
	if id := req.body.TransactionID; id != nil && *id != "" && txncoord.RefusalReason(code) != "" {
		r.Reason, r.TransactionalID = txncoord.RefusalReason(code), *id
		r.Mark = txncoord.RefusalMark(txn.Producer{ID: header.ProducerID, Epoch: header.ProducerEpoch})
	} else {
		r.Reason = reasonOf(err, code, r.Settings, size)
	}
	switch {
	case r.Reason == "" && !r.Lost:
		return
	case r.Reason == "":
		r.Reason = refusal.NotRetried
	case r.Reason == refusal.Denied && r.Settings == nil:
		return // anybody can make up names
	case r.Reason == refusal.Corrupt:
		r.Mark = int64(header.CRC)
	case code == kerr.MessageTooLarge && !r.Lost:
		r.Mark, r.Splitting = int64(header.CRC), req.splitting(header)
	}
	h.config.Refusals.Add(req.Request, r)
}

// reasonOf returns "" for an error that passes, and that clients retry. conf is nil if the topic does not exist.
func reasonOf(err error, code *kerr.Error, conf *config.Topic, size int) refusal.Reason {
	reason := refusal.ReasonOf(kmsg.Produce, code)
	switch {
	case reason == refusal.Denied, code == kerr.InvalidRequiredAcks:
		return reason
	case conf == nil:
		return ""
	}
	_, closed := errors.AsType[replica.ClosedError](err)
	switch code {
	case kerr.NotLeaderForPartition:
		// Clients retry these two as well, but only a person can end them.
		if conf.Mirror != "" {
			return refusal.Mirror
		}
		if closed && conf.Writable != nil {
			return refusal.Closed
		}
	case kerr.InvalidProducerEpoch:
		return "" // a producer without transactions starts a new epoch
	case kerr.MessageTooLarge:
		if size <= int(conf.MaxMessageBytes) {
			return refusal.TooLargeInside
		}
	case kerr.InvalidRecord:
		return reasonOfInvalid(err, conf)
	}
	if reason.OfTransaction() || reason.OfRequest() {
		return refusal.Invalid // its error has the details
	}
	return reason
}

func reasonOfInvalid(err error, conf *config.Topic) refusal.Reason {
	bad, _ := errors.AsType[*batch.RecordError](err)
	switch {
	case conf.Restoring:
		return refusal.Restoring
	case bad != nil && len(bad.Records) > 0 && bad.Records[0].NoKey:
		return refusal.NoKey
	case errors.As(err, new(validation.Rejection)):
		return refusal.NoSchema
	}
	return refusal.Invalid
}

// splitting says what the producer does with a batch that is too large. Of the known libraries, only Java's splits it.
func (req *request) splitting(header batch.Header) refusal.Splitting {
	switch {
	case header.Magic != 2 || header.Count < 2 || req.Conn == nil:
		return refusal.DoesNotSplit
	case req.Conn.SoftwareName == javaSoftware:
		return refusal.Splits
	case req.Conn.SoftwareName == "" && req.Version < namedJavaVersion:
		return refusal.MaySplit
	}
	return refusal.DoesNotSplit
}

// errorText leaves out Kafka's general description of the code, and the value of a header that the error quotes. To
// see that would need the right to read the topic.
func errorText(err error, code *kerr.Error) string {
	if err == error(code) {
		return code.Message
	}
	text := strings.TrimSuffix(err.Error(), ": "+code.Error())
	if before, value, quotes := strings.Cut(text, `="`); quotes {
		return before + value[strings.LastIndex(value, `"`)+1:]
	}
	return text
}
