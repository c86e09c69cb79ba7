package question

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/problem"
	"gregor/internal/protocol"
)

// Problems asks one broker for the problems that metadata does not show, with a client that has ClientOptions. Apache
// Kafka has none. A broker that fails to answer has the problem silent_broker, which calls it by name.
func Problems(ctx context.Context, broker kmsg.Requestor, name string) problem.List {
	return askProblems(ctx, broker, name, string(protocol.BrokerProblems))
}

// ClusterProblems is like Problems, but the broker adds what its metadata shows and what the others tell it.
func ClusterProblems(ctx context.Context, broker kmsg.Requestor) problem.List {
	return askProblems(ctx, broker, "the broker", string(protocol.ClusterProblems))
}

func askProblems(ctx context.Context, broker kmsg.Requestor, name, question string) (problems problem.List) {
	scope, _ := json.Marshal(problem.Scope{All: true}) // cannot fail
	resp, err := broker.Request(ctx, &protocol.QuestionRequest{Name: question, Body: scope})
	if err == nil {
		err = decode(resp.(*protocol.QuestionResponse), &problems)
	}
	if err != nil && !connect.IsUnsupported(err) && !errors.Is(err, kerr.UnsupportedVersion) {
		problems = problem.List{{
			Kind: problem.SilentBroker, Cause: name + " did not report its problems", Detail: err.Error(),
			Fix: "check its load and its log",
		}}
	}
	for i := range problems {
		p := &problems[i]
		for _, text := range []*string{&p.Cause, &p.Detail, &p.Fix, (*string)(&p.Command)} {
			*text = terminal.Escape(*text)
		}
		for _, pieces := range p.Advice {
			for j := range pieces {
				pieces[j] = terminal.Escape(pieces[j])
			}
		}
	}
	return problems
}
