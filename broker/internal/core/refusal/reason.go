package refusal

import (
	"fmt"

	"gregor/internal/problem/advice"
)

// Reason is why requests are refused. Its values are fixed names for programs.
type Reason string

// The reasons for writes.
const (
	TooLarge        Reason = "too_large"
	TooLargeInside  Reason = "too_large_decoded" // once it is decompressed or converted
	AboveSegment    Reason = "larger_than_segment"
	RequestTooLarge Reason = "request_too_large"
	BadRequest      Reason = "bad_request"
	NoSchema        Reason = "no_schema"
	NoKey           Reason = "no_key"
	Timestamp       Reason = "invalid_timestamp"
	Format          Reason = "unsupported_format"
	Corrupt         Reason = "corrupt"
	Invalid         Reason = "invalid"
	Closed          Reason = "closed_partition"
	Mirror          Reason = "mirror"
	Restoring       Reason = "restoring"
	Denied          Reason = "denied"
	OutOfOrder      Reason = "out_of_order"
	NotRetried      Reason = "not_retried" // a passing error, for a producer with acks=0
	Fenced          Reason = "fenced"
	UnknownProducer Reason = "unknown_producer"
	NoTransaction   Reason = "no_transaction"
	Timeout         Reason = "transaction_timeout"
)

// The numbers of occasions that make a problem. See Alarming.
const (
	never      = 0
	once       = 1
	repeatedly = 3 // for what also happens in sound operation, such as the fencing of an instance that is replaced
)

type rule struct {
	occasions int
	cause     string // continues "refused because"
	fix       string
}

func (r Reason) rule() rule {
	switch r {
	case TooLarge:
		return rule{once, "a batch is too large", "send smaller records or batches, or raise the topic's limit"}
	case TooLargeInside:
		return rule{once, "a batch is too large once it is decompressed or converted",
			"send smaller batches, or raise the topic's max.message.bytes, " +
				"or its max.decompressed.message.bytes up to 128 MiB"}
	case AboveSegment:
		return rule{once, "a batch is larger than a segment", "send smaller batches, or make the segments larger"}
	case RequestTooLarge:
		return rule{once, "a request is too large", "lower the producer's max.request.size (message.max.bytes in " +
			"librdkafka), or restart the brokers with more of socket.request.max.bytes or of memory, as the error says"}
	case BadRequest:
		return rule{repeatedly, "a request cannot be read", "upgrade or correct the producer's library"}
	case NoSchema:
		return rule{once, "a record lacks a schema of the topic",
			"serialize the records with a registered schema, or turn off the topic's schema validation"}
	case NoKey:
		return rule{once, "a record has no key, which compaction needs", "give each record a key"}
	case Timestamp:
		return rule{once, "a timestamp is not allowed", "correct the producer's clock or timestamps, or raise the " +
			"topic's message.timestamp.before.max.ms or message.timestamp.after.max.ms"}
	case Format:
		return rule{once, "the format of a batch is not supported",
			"choose another compression in the producer, or raise the topic's message.format.version"}
	case Corrupt:
		return rule{repeatedly, "a batch is corrupt", "check the producer's library, its memory and the network"}
	case Closed:
		return rule{repeatedly, "a partition is closed", "open it before the producers give up"}
	case Mirror:
		return rule{repeatedly, "the topic is a read-only mirror",
			"write to the source, or end the mirror with gregor mirror promote"}
	case Restoring:
		return rule{repeatedly, "the topic is being restored", "stop the producer until the restore is complete"}
	case Denied:
		return rule{never, "the producer lacks a right", "see which ACL it needs"}
	case OutOfOrder: // most producers start a new epoch, so only a series without a success is a problem
		return rule{never, "the producer has skipped sequence numbers", "restart the producer, or upgrade its library"}
	case NotRetried:
		return rule{never, "a producer with acks=0 does not try again after a passing error",
			"set acks=all if these records matter"}
	case Fenced:
		return rule{repeatedly, "its producer was fenced, by another instance or by the transaction's timeout",
			"give each running instance its own transactional.id, and end transactions within transaction.timeout.ms"}
	case UnknownProducer:
		return rule{repeatedly, "the coordinator does not know its producer",
			"restart the producer. If it is idle for days, raise transactional.id.expiration.ms"}
	case NoTransaction:
		return rule{repeatedly, "its producer has no matching open transaction",
			"abort the transaction in the producer, and begin a new one"}
	case Timeout:
		return rule{once, "its transaction timeout is not allowed", "give the producer a positive " +
			"transaction.timeout.ms within the brokers' transaction.max.timeout.ms, or restart them with a higher one"}
	}
	if rule, ok := r.requestRule(); ok {
		return rule
	}
	return rule{once, "a write is invalid", "correct the producer as the error says"}
}

// Cause returns a clause that continues "refused because".
func (r Reason) Cause() string { return r.rule().cause }

// OfTransaction reports whether the fault lies with a transactional id, and not with a topic.
func (r Reason) OfTransaction() bool {
	return r == Fenced || r == UnknownProducer || r == NoTransaction || r == Timeout
}

// Fix returns what to do about refusals of up to size bytes, and the command for its last step if there is one.
func (r Reason) Fix(topic, subject string, size int) (fix string, command advice.Line) {
	const mib = 1 << 20
	raise := func(key string) advice.Line {
		return advice.Command("config set", fmt.Sprintf("%s=%d", key, (size/mib+1)*mib), "--topic", topic)
	}
	switch {
	case r == NotAuthorized:
		command = advice.Command("security acl denied")
	case r == IncompatibleSchema && subject != "":
		command = advice.Command("schema compatibility", advice.Operand(subject))
	case topic == "":
	case r == TooLarge:
		command = raise("max.message.bytes")
	case r == AboveSegment:
		command = raise("segment.bytes")
	case r == Closed:
		command = advice.Command("topic partitions open", advice.Operand(topic))
	case r == Denied:
		command = advice.Command("security acl denied")
	}
	return r.rule().fix, command
}

// advice returns the result of Fix as one text.
func (k Key) advice(size int) advice.Text {
	fix, command := k.Reason.Fix(k.Topic, k.Subject, size)
	if command == "" {
		return advice.Text{fix}
	}
	return advice.Textf("%s: %s", fix, command)
}
