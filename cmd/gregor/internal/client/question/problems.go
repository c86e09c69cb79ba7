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
	Fails bool   `json:"fails"` // otherwise it is a warning
	Text  string `json:"text"`
}

// Problems asks one broker for its problems, with a client that has ClientOptions. Apache Kafka, an older gregor and a
// broker that does not respond have none.
func Problems(ctx context.Context, broker kmsg.Requestor) (problems []Problem) {
	resp, err := broker.Request(ctx, &peers.QuestionRequest{Name: "brokers.problems", Body: []byte("{}")})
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
