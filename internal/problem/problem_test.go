package problem_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"

	"gregor/internal/problem"
	"gregor/internal/problem/advice"
	"gregor/internal/problem/problemtest"
)

func TestEachKindHasAnAlert(t *testing.T) {
	alerts, err := os.ReadFile("../../docs/operations/monitoring/alerts.yml")
	if err != nil {
		t.Fatal(err)
	}
	for _, k := range problemtest.Declarations(t) {
		want := 1
		if k.Impact == problem.Note {
			want = 0
		}
		if n := strings.Count(string(alerts), fmt.Sprintf("gregor_problem{impact=%q}", k.Impact)); n != want {
			t.Errorf("%s has %d alerts", k.Name, n)
		}
	}
}

func TestCommandInTheFixOfRelease08(t *testing.T) {
	const sent = `{"kind":"a","impact":"note","cause":"c","fix":"run gregor health now","command":"gregor health"}`
	var p problem.Problem
	if err := json.Unmarshal([]byte(sent), &p); err != nil {
		t.Fatal(err)
	}
	if got := p.Text().With(" -b x"); got != "c; run gregor health -b x now" {
		t.Errorf("got %q", got)
	}
}

func TestJSONAcrossReleases(t *testing.T) {
	type brief struct {
		Kind  string `json:"kind"`
		Fails bool   `json:"fails"`
		Text  string `json:"text"`
	}
	convert := func(from, to any) {
		data, err := json.Marshal(from)
		if err = errors.Join(err, json.Unmarshal(data, to)); err != nil {
			t.Fatal(err)
		}
	}
	future := problem.Problem{
		Kind: problem.Kind{Name: "future", Impact: problem.WorkStalled, DataMissing: true}, Subject: problem.Broker(1),
		Cause: "a", Detail: "b", Fix: "c", Command: "d", Fails: true,
	}
	var read brief
	if convert(future, &read); read != (brief{"future", true, "a: b; c: d"}) {
		t.Errorf("a script reads %+v", read)
	}
	var got problem.Problem
	if convert(future, &got); !reflect.DeepEqual(got, future) {
		t.Errorf("got %#v", got)
	}
}

func TestCommandsInTextsTravelUnlessTheTextIsHidden(t *testing.T) {
	p := problem.Problem{Cause: "a client sent gregor health", Command: advice.Command("cluster drain", 2)}
	p = p.WithFix("run %s first", p.Command)
	p.Detail = p.Advice.Addf("see %s", advice.Command("explain topic", "secret"))
	data, err := json.Marshal(p.Public())
	if err != nil || strings.Contains(string(data), "secret") {
		t.Fatalf("the public form is %s, %v", data, err)
	}
	var got problem.Problem
	if err := json.Unmarshal(data, &got); err != nil {
		t.Fatal(err)
	}
	if text := got.Text().With(" -b a"); text != "a client sent gregor health; run gregor cluster drain 2 -b a first" {
		t.Errorf("it is printed as %q", text)
	}
}

func TestCluster(t *testing.T) {
	three := []int32{1, 2, 3}
	for name, tc := range map[string]struct {
		registered, isr, away []int32
		leaderless            bool
		kinds, advice         string
	}{
		"sound":       {registered: three, isr: three},
		"voter lags":  {registered: three, isr: three, away: three[2:], kinds: "voter_away"},
		"one down":    {registered: three[:2], isr: three[:2], away: three[2:], kinds: "unregistered_broker under_replicated_partitions"},
		"two behind":  {registered: three, isr: three[:1], kinds: "under_min_isr_partitions under_replicated_partitions"},
		"leader down": {registered: three[1:], isr: three[:1], kinds: "unregistered_broker offline_partitions"},
		"overloaded":  {registered: three, isr: three, leaderless: true, kinds: "no_quorum_leader", advice: "CPU"},
		"no majority": {registered: three, isr: three, away: three[1:], leaderless: true, kinds: "no_quorum_leader", advice: "recover"},
	} {
		c := problem.Cluster{Quorum: &problem.Quorum{HasLeader: !tc.leaderless, Voters: three, Away: tc.away, Surveyed: true}}
		for _, id := range tc.registered {
			c.Node(id).Registered = true
		}
		c.Add(problem.Partition{Topic: "secret", Hidden: true, Leader: 1, Replicas: three, ISR: tc.isr, Factor: 3, MinISR: 2})
		var kinds []string
		for _, p := range c.Problems() {
			kinds = append(kinds, p.Kind.Name)
		}
		text := fmt.Sprint(c.Problems())
		if strings.Join(kinds, " ") != tc.kinds || !strings.Contains(text, tc.advice) || strings.Contains(text, "secret") ||
			strings.Contains(text, "recover") != (tc.advice == "recover") {
			t.Errorf("%s: got %v: %s", name, kinds, text)
		}
	}
}
