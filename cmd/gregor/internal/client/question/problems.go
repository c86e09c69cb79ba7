package question

import (
	"context"
	"encoding/json"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/peers"
	"gregor/cmd/gregor/internal/term/terminal"
)

// Problem is something that a broker has noticed and that an operator has to put right.
type Problem struct {
	Kind  string `json:"kind"`
	Fails bool   `json:"fails"` // otherwise it is a warning
	Text  string `json:"text"`
}

// DataMissing reports whether records or settings are missing. Such a problem does not fail a probe, because a
// restart would not help, but nothing that has it may be called healthy.
func (p Problem) DataMissing() bool {
	switch p.Kind {
	case "missing_offsets", "damaged_segment", "files_vanished", "records_set_aside", "unserved_logs", "settings_lost":
		return true
	}
	return false
}

// Problems asks one broker for its problems, with a client that has ClientOptions. Apache Kafka, an older gregor and a
// broker that does not respond have none.
func Problems(ctx context.Context, broker kmsg.Requestor) []Problem {
	return askProblems(ctx, broker, "brokers.problems")
}

// ClusterProblems is like Problems, but the broker adds what it knows of the others and what they tell it.
func ClusterProblems(ctx context.Context, broker kmsg.Requestor) []Problem {
	return askProblems(ctx, broker, "brokers.health")
}

func askProblems(ctx context.Context, broker kmsg.Requestor, question string) (problems []Problem) {
	resp, err := broker.Request(ctx, &peers.QuestionRequest{Name: question, Body: []byte("{}")})
	if err != nil {
		return nil
	}
	if answer := resp.(*peers.QuestionResponse); answer.ErrorCode != 0 || json.Unmarshal(answer.Body, &problems) != nil {
		return nil
	}
	for i, p := range problems {
		problems[i].Text = terminal.Escape(p.Text)
	}
	return problems
}
