package question

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol"
)

// ErrNotGregor means that no broker that was reached takes questions.
var ErrNotGregor = errors.New("the cluster runs Apache Kafka or an older gregor, which cannot answer this")

// IsUnknown reports whether an error means that the broker does not know the question, or knows none at all.
func IsUnknown(err error) bool {
	return errors.Is(err, ErrNotGregor) || errors.Is(err, kerr.UnsupportedVersion)
}

// Run is like s.Run, and connects with a client that can ask questions.
func Run(s *admin.Session, run func(ctx context.Context, args []string) error) func(*cobra.Command, []string) error {
	return func(c *cobra.Command, args []string) error {
		s.ClientOptions = ClientOptions()
		return s.Run(run)(c, args)
	}
}

// ClientOptions returns the options without which a client cannot ask questions.
func ClientOptions() []kgo.Opt {
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(protocol.QuestionKey, 0)
	return []kgo.Opt{
		kgo.MaxVersions(versions),
		kgo.SoftwareNameAndVersion(protocol.SoftwareName, "cli"), // brokers hide the request from other software
	}
}

// Ask puts a question to one broker, and decodes the answer into answer. It also returns the answer as the
// broker has sent it. If the broker refuses, the error has its message and wraps its *kerr.Error.
func Ask[In, Out any](
	ctx context.Context, s *admin.Session, q protocol.Question[In, Out], parameters In, answer *Out,
) (json.RawMessage, error) {
	body, err := json.Marshal(parameters)
	if err != nil {
		return nil, err
	}
	resp, err := send(ctx, s.Client, &protocol.QuestionRequest{Name: string(q), Body: body})
	if err != nil {
		return nil, err
	}
	if err := decode(resp, answer); err != nil {
		return nil, err
	}
	return resp.Body, nil
}

// AskBroker is Ask for a question that each broker answers for itself.
func AskBroker[In, Out any](
	ctx context.Context, broker kmsg.Requestor, q protocol.Question[In, Out], parameters In, answer *Out,
) error {
	body, err := json.Marshal(parameters)
	if err != nil {
		return err
	}
	resp, err := sendToFirst(ctx, []kmsg.Requestor{broker}, &protocol.QuestionRequest{Name: string(q), Body: body})
	if err != nil {
		return err
	}
	return decode(resp, answer)
}

func decode(resp *protocol.QuestionResponse, answer any) error {
	if code := kerr.TypedErrorForCode(resp.ErrorCode); code != nil {
		var commands advice.Texts
		_ = json.Unmarshal(resp.Body, &commands) // most errors have no body
		return refusal{code, commands.For(cmp.Or(resp.ErrorMessage, code.Description))}
	}
	if err := protocol.DecodeAnswer(resp.Body, answer); err != nil {
		return fmt.Errorf("cannot read the broker's answer (%w); use the gregor of the broker's version", err)
	}
	return nil
}

// send prefers the bootstrap servers, since the broker that the library would pick may be the one that is in trouble.
// If those run Apache Kafka, the cluster may be in the middle of a migration, so it tries the other brokers.
func send(ctx context.Context, client *kgo.Client, req *protocol.QuestionRequest) (*protocol.QuestionResponse, error) {
	resp, err := sendToFirst(ctx, client.SeedBrokers(), req)
	if !errors.Is(err, ErrNotGregor) {
		return resp, err
	}
	noTopics := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}
	if _, err := noTopics.RequestWith(ctx, client); err == nil {
		if resp, err := sendToFirst(ctx, client.DiscoveredBrokers(), req); err == nil {
			return resp, nil
		}
	}
	return nil, ErrNotGregor
}

func sendToFirst[Broker kmsg.Requestor](
	ctx context.Context, brokers []Broker, req *protocol.QuestionRequest,
) (*protocol.QuestionResponse, error) {
	var unsupported, failed error
	for _, b := range brokers {
		resp, err := b.Request(ctx, req)
		switch {
		case err == nil:
			return resp.(*protocol.QuestionResponse), nil
		case connect.IsUnsupported(err):
			unsupported = ErrNotGregor
		case ctx.Err() != nil:
			return nil, err
		default:
			failed = err
		}
	}
	return nil, cmp.Or(unsupported, failed, ErrNotGregor)
}

type refusal struct {
	code    *kerr.Error
	message advice.Text
}

func (r refusal) Error() string { return r.Text().String() }
func (r refusal) Unwrap() error { return r.code }

// Text implements advice.Adviser.
func (r refusal) Text() (text advice.Text) {
	for _, piece := range r.message {
		text = append(text, terminal.Escape(piece))
	}
	text[len(text)-1] = strings.TrimSuffix(text[len(text)-1], ".")
	return text
}

// WarnOfSilent names the silent brokers on standard error.
func WarnOfSilent(s *admin.Session, brokers []protocol.Unreachable) {
	for _, b := range brokers {
		s.Warnf("broker %d did not answer, so its part is missing: %s", b.Broker, b.Reason)
	}
}
