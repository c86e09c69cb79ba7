package txnview

import (
	"fmt"

	"gregor/broker/internal/coordinator/txncoord/txn"
	"gregor/broker/internal/core/prose"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol"
)

// maxSentences limits the transactions that a summary describes.
const maxSentences = 5

// uncertainCaveat is added to a running transaction, which the log cannot tell from an earlier one without a marker.
const uncertainCaveat = "A partition has lost the end of its log, so the held records may be those of an earlier " +
	"transaction, and the producer cannot write there. They may still hang when this one has ended; look again then."

func (s *search) summarize(r Report) []string {
	if s.offline == 0 {
		return summarize(r)
	}
	lack := "The transactions in " + prose.Count(s.offline, "partition") + " without a leader are not known."
	if len(r.Transactions) == 0 {
		return []string{lack, "No transaction holds back read_committed consumers in the other partitions."}
	}
	return append([]string{lack}, summarize(r)...)
}

func summarize(r Report) []string {
	if len(r.Transactions) == 0 {
		if len(r.Silent) > 0 {
			return []string{"No transaction holds back read_committed consumers on the brokers that answered."}
		}
		return []string{"No transaction holds back read_committed consumers."}
	}
	summary := sentences(r.Transactions)
	if r.Truncated {
		summary = append(summary, fmt.Sprintf("Only the first %d partitions of each broker are shown.", MaxPartitions))
	}
	return summary
}

func sentences(transactions []Transaction) (summary []string) {
	for i, t := range transactions {
		if i == maxSentences {
			return append(summary, "Consumers also wait for "+prose.Count(len(transactions)-i, "other transaction")+".")
		}
		summary = append(summary, t.Text)
	}
	return summary
}

func describeCoordinated(t Transaction, c coordinated) string {
	if t.Status == Idle {
		last := map[txn.State]string{
			txn.CompleteCommit: " Its last one was committed.", txn.CompleteAbort: " Its last one was aborted.",
		}
		return "Transactional id " + prose.Quote(t.ID) + " has no open transaction." + last[c.State]
	}
	who := fmt.Sprintf("A transaction of producer %d, whose transactional id you may not describe,", t.ProducerID)
	if t.ID != "" {
		who = "Transaction " + prose.Quote(t.ID)
	}
	if t.Address != "" {
		who += " of client " + prose.Quote(t.ClientID) + " at " + t.Address
	}
	effect := ""
	if len(t.Partitions) > 0 {
		effect = " and holds back " + heldRecords(t)
	}
	return fmt.Sprintf("%s has been open for %s%s. %s", who, prose.Duration(t.Age()), effect, outlook(c))
}

// outlook says how a running transaction will end.
func outlook(c coordinated) string {
	left := prose.Duration(c.AbortsAt.Sub(c.Now))
	switch {
	case c.State == txn.PrepareCommit:
		return "It is committed, and the coordinator is writing its markers, which needs the leader of each partition."
	case c.State == txn.PrepareAbort:
		return "It is aborted, and the coordinator is writing its markers, which needs the leader of each partition."
	case c.TwoPhase && c.AbortsAt.IsZero():
		return "It is part of a two-phase commit and has no timeout. Its application has to end it; " +
			"abort it yourself only if the other participants have not committed."
	case c.TwoPhase:
		return "It is prepared for a two-phase commit. Unless its application ends it, the timeout aborts it in " +
			left + "."
	case c.AbortsAt.IsZero():
		return "It has timed out, and the coordinator is aborting it."
	}
	return "Unless its producer ends it, the timeout aborts it in " + left + "."
}

func describeUncoordinated(t Transaction) string {
	held := heldRecords(t)
	switch {
	case t.Status == Replicating:
		return "A transaction that has ended still holds back " + held +
			", until its marker is synced and on all in-sync replicas."
	case t.ProducerID < 0:
		return "A transaction holds back " + held + ". To see which one, you need READ on the topic."
	}
	return fmt.Sprintf("A transaction of producer %d holds back %s. "+
		"It may be open or hanging: not every coordinator has answered.", t.ProducerID, held)
}

func describeHanging(t Transaction, commit advice.Line) advice.Text {
	idle := ""
	if !t.Since.IsZero() {
		idle = " Its latest record is " + prose.Duration(t.Age()) + " old."
	}
	cause := "No coordinator knows it as open. If the partition has lost its marker, as in an unclean election, " +
		"it may have been committed. It ends by itself within seconds if a coordinator can tell its outcome."
	if t.ProducerEpoch == protocol.HighestEpoch {
		cause = fmt.Sprintf("It has epoch %d, at which gregor 0.6 and earlier dropped the marker, so it may have been "+
			"committed. It ends by itself if __transaction_state still has its outcome.", t.ProducerEpoch)
	}
	return advice.Textf("A hanging transaction of producer %d holds back %s.%s %s "+
		"If it stays, find out from the application how it ended. Unless it was committed, abort it. "+
		"If it was committed, run: %s", t.ProducerID, heldRecords(t), idle, cause, commit)
}

func describeUncertain(t Transaction, p pin) advice.Text {
	show := advice.Command("consume", advice.Operand(p.Partition.Topic), "--partition", p.Partition.Partition,
		"--from", max(p.Partition.LastStable, p.Partition.Behind), "--count", 1, "--read-uncommitted")
	application := "the application"
	if p.owner != "" {
		application += " with the transactional id " + prose.Quote(p.owner)
	}
	return advice.Textf("A hanging transaction of producer %d holds back %s. The partition has lost the end of its log, "+
		"and no coordinator can tell whether the transaction was committed or aborted. The producer cannot write there "+
		"until you end it. Its first record is shown by %s. Find out from %s how the transaction of that "+
		"record ended, since its other partitions have that outcome. If it was committed, run %s. If it was aborted, run %s",
		t.ProducerID, heldRecords(t), show, application, commitHangingCommand(p), abortHangingCommand(p))
}

func heldRecords(t Transaction) string {
	first, records := t.Partitions[0], prose.Count(t.Waiting, "record")
	if others := len(t.Partitions) - 1; others > 0 {
		return fmt.Sprintf("%s in %s-%d and %s", records, first.Topic, first.Partition,
			prose.Count(others, "other partition"))
	}
	return fmt.Sprintf("%s in %s-%d, from offset %d", records, first.Topic, first.Partition, max(first.LastStable, first.Behind))
}
