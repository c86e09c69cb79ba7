package rpc

import (
	"context"
	"errors"
	"testing"
)

func TestMuxServesOnlyMessagesThatAreMeantForIt(t *testing.T) {
	quorum, self := Quorum{Cluster: "c", Generation: 2, Founder: "f"}, Member{Node: 1, Directory: "d"}
	var mux Mux
	echo := func(_ context.Context, m Message) ([]byte, error) { return m.Body, nil }
	mux.Handle(Hello, echo)
	mux.Handle(RequestVote, echo)
	if _, err := mux.Serve(t.Context(), Message{Kind: RequestVote}); !errors.Is(err, ErrNotReady) {
		t.Errorf("without an identity: %v", err)
	}
	mux.SetIdentity(quorum, self)
	for name, c := range map[string]struct {
		m    Message
		want error
	}{
		"member":        {Message{Kind: RequestVote, Quorum: quorum, To: self}, nil},
		"hello":         {Message{Kind: Hello}, nil},
		"no handler":    {Message{Kind: Join, Quorum: quorum, To: self}, ErrNotReady},
		"cluster":       {Message{Kind: RequestVote, Quorum: Quorum{"x", 2, "f"}, To: self}, ErrOtherQuorum},
		"generation":    {Message{Kind: RequestVote, Quorum: Quorum{"c", 1, "f"}, To: self}, ErrOtherQuorum},
		"founder":       {Message{Kind: RequestVote, Quorum: Quorum{"c", 2, "x"}, To: self}, ErrOtherQuorum},
		"replaced disk": {Message{Kind: RequestVote, Quorum: quorum, To: Member{1, "x"}}, ErrOtherMember},
	} {
		c.m.Body = []byte("body")
		body, err := mux.Serve(t.Context(), c.m)
		if !errors.Is(err, c.want) || (string(body) == "body") != (c.want == nil) {
			t.Errorf("%s: got %q, %v; want error %v", name, body, err, c.want)
		}
	}
}

func TestParseMember(t *testing.T) {
	want := Member{Node: 7, Directory: "a-b_c"}
	if got, err := ParseMember(want.String()); got != want || err != nil {
		t.Errorf("got %v, %v", got, err)
	}
	for _, id := range []string{"", "7", "7/", "/d", "-1/d", "2147483648/d"} {
		if _, err := ParseMember(id); err == nil {
			t.Errorf("%q is accepted", id)
		}
	}
}
